/// Whether a connection executes its requests now, and what it waits for otherwise.
///
///     serving ⇄ waiting        for the reply of a command that answers later, or for keys
///     serving ⇄ yielding       complete requests wait: other connections have their turn, or
///                              this node expects a lease, or a slot changes hands
///     serving → closing        QUIT, or a request that cannot be read: flush, then close
struct InboundState {
    private enum Phase {
        case serving, waiting, yielding, closing
    }

    /// What follows the flush at the end of a turn.
    enum TurnEnd {
        case idle
        /// Close when the replies are written.
        case close
        /// Check the limits of memory, and then call ``throttle(isOutputFull:pausesReading:)``.
        case throttle
    }

    private var phase = Phase.serving
    /// Set while a batch or a flush runs, when NIO may call back from within a write.
    private var isBusy = false
    /// Set from the start of a batch until its last request has its reply.
    private var hasRequestInHand = false
    /// Set while complete requests wait because the client does not read its replies.
    private var isBehind = false
    /// Set by a request that cannot be executed yet. It stays in the input.
    private(set) var isPostponed = false
    /// Set while that request waits for a lease, a slot or room.
    var awaitsService = false
    /// The size of the last such request.
    private var postponedByteCount = 0
    /// Set while the client leaves too many replies unread. No requests are executed then.
    private(set) var isOutputFull = false
    /// Set while no input is taken from the socket.
    private(set) var isReadingPaused = false
    /// Set when the client sends nothing more, its login is revoked, it is at the wrong node, or
    /// the server stops.
    private(set) var closesWhenServed = false
    /// Set when the client has to look for the primary again. No further request is executed.
    private(set) var isDismissed = false

    var isServing: Bool { phase == .serving }
    var isWaiting: Bool { phase == .waiting }
    var isClosing: Bool { phase == .closing }
    /// Whether the requests wait for this node, and not for the client.
    var isSuspended: Bool { phase == .waiting || phase == .yielding }
    /// Whether a request that arrives now is executed at once.
    var acceptsRequests: Bool { isServing && !isOutputFull }
    /// Whether nothing waits for the client to read.
    var keepsUp: Bool { acceptsRequests && !isBehind }
    /// Whether no request has begun, or waits for anything.
    var isIdle: Bool { isServing && !hasRequestInHand && !isBusy && !isBehind }

    // MARK: Batches

    mutating func beginBatch() {
        hasRequestInHand = true
        isBusy = true
        isBehind = false
    }

    mutating func endBatch() {
        isBusy = false
        closeIfServed()
        hasRequestInHand = !isServing
    }

    /// Input has waited.
    ///
    /// - Returns: Whether a batch begins with it now.
    mutating func resumeBacklog(canWrite: Bool) -> Bool {
        guard isServing else { return false }
        if canWrite { isOutputFull = false } else { isBehind = true }
        return canWrite
    }

    mutating func beginFlush() { isBusy = true }

    /// - Returns: Whether the connection yields. If the client has taken its replies at once, its
    ///   further requests still wait until other connections have had their turn.
    @inline(__always)
    mutating func endFlush(canWrite: @autoclosure () -> Bool) -> Bool {
        isBusy = false
        guard isBehind, isServing, canWrite() else { return false }
        isOutputFull = false
        phase = .yielding
        return true
    }

    @inline(__always)
    mutating func endTurn(canWrite: Bool) -> TurnEnd {
        guard canWrite, !isReadingPaused, isServing else { return isClosing ? .close : .throttle }
        hasRequestInHand = false
        return .idle
    }

    // MARK: Backpressure

    /// The client has no room for further replies of this batch.
    mutating func outputFilled(hasMoreInput: Bool) {
        isOutputFull = true
        isBehind = hasMoreInput
    }

    /// The client has room again.
    ///
    /// - Returns: False within a batch or a flush, which finds that out by itself.
    mutating func outputDrained() -> Bool {
        if !isBusy { isOutputFull = false }
        return !isBusy
    }

    /// - Returns: Whether reading from the socket must be turned on or off.
    mutating func throttle(isOutputFull: Bool, pausesReading: Bool) -> Bool {
        self.isOutputFull = isOutputFull
        return exchange(&isReadingPaused, with: pausesReading) != pausesReading
    }

    // MARK: Waits

    /// Further requests wait for ``takeTurn()``.
    mutating func yield() { phase = .yielding }

    /// The same, and the present request is executed again then.
    mutating func postpone() {
        phase = .yielding
        isPostponed = true
    }

    /// - Returns: False if the connection does not yield any more.
    mutating func takeTurn() -> Bool {
        guard phase == .yielding else { return false }
        phase = .serving
        return true
    }

    /// Further requests wait for ``endWait()``.
    ///
    /// - Parameter keepsRequest: Whether the present request stays in the input.
    mutating func beginWait(keepsRequest: Bool) {
        phase = .waiting
        if keepsRequest { isPostponed = true }
    }

    /// - Returns: The size of the last request that has stayed in the input.
    @discardableResult
    mutating func endWait() -> Int {
        precondition(isWaiting, "a wait ends in phase \(phase)")
        phase = .serving
        return postponedByteCount
    }

    /// A request of this size has passed `dispatch`.
    ///
    /// - Returns: False if it stays in the input.
    @inline(__always)
    mutating func consumeRequest(of byteCount: Int) -> Bool {
        guard isPostponed else { return true }
        isPostponed = false
        postponedByteCount = byteCount
        return false
    }

    // MARK: Closing

    /// No further request is executed.
    mutating func close() { phase = .closing }

    /// It may be called at any time, also within a batch, so the phase stays.
    mutating func dismiss() { isDismissed = true }

    /// The requests that have arrived are still served.
    mutating func closeWhenServed() { closesWhenServed = true }

    /// The client sends nothing more, or the server stops. Only in the first case are requests
    /// served that wait because the client reads slowly.
    ///
    /// - Returns: Whether the connection begins to close now.
    mutating func drain(isInputClosed: Bool) -> Bool {
        closesWhenServed = true
        guard isServing, !isInputClosed || !isBehind else { return false }
        phase = .closing
        return true
    }

    /// The rest of the input is not a complete request.
    mutating func closeIfServed() {
        if closesWhenServed, isServing, !isBehind { phase = .closing }
    }
}
