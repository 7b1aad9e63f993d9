package import BusSecurity
import Synchronization

/// How a node protects its bus when its cluster has a secret.
package struct BusProtection: Equatable, Sendable {
    /// A running cluster is given a secret in three steps, each on all nodes before the next.
    package enum Phase: String, CaseIterable, Sendable {
        /// Sends in clear, and accepts clear and sealed messages.
        case accepting
        /// Seals, and accepts both.
        case sending
        /// Seals, and accepts only sealed messages.
        case required
    }

    /// The first secret seals, and each one opens.
    package var ring: KeyRing
    package var phase: Phase

    package init(ring: KeyRing, phase: Phase = .required) {
        self.ring = ring
        self.phase = phase
    }
}

/// The current protection, for streams that have left the control event loop.
private final class SharedProtection: Sendable {
    let current: Mutex<BusProtection>

    init(_ protection: BusProtection) { current = Mutex(protection) }
}

/// Seals and opens all traffic of the bus. No message passes in clear that should be sealed.
///
/// Confined to the control event loop.
final class BusGuard {
    private var phase: BusProtection.Phase?
    private var sealer: DatagramSealer?
    private var opener: DatagramOpener?
    fileprivate let shared: SharedProtection?

    /// - Parameter protection: Nil for a cluster without a secret.
    init(_ protection: BusProtection?) {
        phase = protection?.phase
        sealer = protection.map { DatagramSealer(ring: $0.ring) }
        opener = protection.map { DatagramOpener(ring: $0.ring) }
        shared = protection.map { SharedProtection($0) }
    }

    /// The secrets have changed; nothing is done on a node that has none.
    func replaceRing(_ ring: KeyRing) {
        sealer?.ring = ring
        opener?.ring = ring
        if let shared { shared.current.withLock { $0.ring = ring } }
    }

    /// Nothing is done on a node that has no secret.
    func requireSeals() {
        if hasSecret { phase = .required }
        if let shared { shared.current.withLock { $0.phase = .required } }
    }

    var hasSecret: Bool { phase != nil }

    private var seals: Bool { phase == .sending || phase == .required }

    // MARK: Datagrams

    func seal(_ datagram: [UInt8]) -> [UInt8] {
        seals ? sealer?.seal(datagram) ?? datagram : datagram
    }

    /// The seal of a datagram that is sent later, or never; nil to send in clear. It names another
    /// sender, because receivers refuse what is much older than the last datagram of the same one.
    func sealOfNotice() -> (header: [UInt8], key: [UInt8])? {
        guard seals, let sealer else { return nil }
        var other = DatagramSealer(ring: sealer.ring)
        return other.nextSeal()
    }

    /// - Returns: Nil when the bytes are in clear and may be.
    func open(_ bytes: UnsafeRawBufferPointer) throws(BusSecurityError) -> [UInt8]? {
        let isSealed = DatagramOpener.isSealed(bytes)
        guard opener != nil else {
            if isSealed { throw .noSecret }
            return nil
        }
        if !isSealed {
            if phase == .required { throw .clear }
            return nil
        }
        return try opener?.open(bytes)
    }

    // MARK: Streams

    /// For a new stream out; nil to send in clear.
    func makeStreamSealer() -> StreamSealer? {
        seals ? sealer.map { StreamSealer(ring: $0.ring) } : nil
    }

    /// For a new stream in.
    func makeIncomingStream() -> IncomingStream {
        IncomingStream(opener: opener.map { StreamOpener(ring: $0.ring) }, guard: self)
    }

    var acceptsClear: Bool { phase != .required }

    fileprivate func trusts(_ stream: StreamOpener) -> Bool {
        opener.map { stream.isTrusted(by: $0.ring) } ?? false
    }
}

/// One stream in, as long as the cluster's secrets stay.
struct IncomingStream {
    private(set) var input: StreamInput
    private let `guard`: BusGuard

    fileprivate init(opener: StreamOpener?, guard: BusGuard) {
        input = StreamInput(opener: opener, guard: `guard`)
        self.guard = `guard`
    }

    /// The first bytes to send; nil without a secret.
    var greeting: [UInt8]? { input.greeting }

    mutating func receive(
        _ bytes: some Collection<UInt8>
    ) throws(BusSecurityError) -> [UInt8] {
        let plain = try input.receive(bytes) { `guard`.trusts($0) }
        // The stream may be older than the phase.
        if input.isClear, !`guard`.acceptsClear { throw .clear }
        return plain
    }
}

/// Finds out whether a stream is sealed, and gives what is in it.
struct StreamInput: Sendable {
    private enum Mode {
        case clear
        case undecided(StreamOpener, beginning: [UInt8])
        case sealed(StreamOpener)
    }

    private var mode: Mode
    private let acceptsClear: Bool
    private let shared: SharedProtection?

    fileprivate init(opener: StreamOpener?, guard: BusGuard) {
        mode = opener.map { .undecided($0, beginning: []) } ?? .clear
        acceptsClear = `guard`.acceptsClear
        shared = `guard`.shared
    }

    /// Whether this node has a cluster secret.
    var hasSecret: Bool { shared != nil }

    /// Why the node no longer accepts this stream; nil while it does. Any thread may ask.
    var revocation: String? {
        guard let shared else { return nil }
        let protection = shared.current.withLock { $0 }
        switch mode {
        case .undecided:
            return nil
        case .clear:
            return protection.phase == .required
                ? "this connection is not encrypted, and the cluster bus now requires encryption"
                : nil
        case .sealed(let opener):
            return opener.isTrusted(by: protection.ring)
                ? nil : "this connection uses a secret that is no longer in --cluster-secret-file"
        }
    }

    /// The first bytes to send; nil without a secret.
    var greeting: [UInt8]? {
        if case .undecided(let opener, _) = mode { opener.greeting } else { nil }
    }

    fileprivate var isClear: Bool {
        if case .clear = mode { true } else { false }
    }

    /// - Parameter isTrusted: Whether the sender's secret is still one of the cluster's. A caller
    ///   that omits it must check ``revocation`` regularly.
    mutating func receive(
        _ bytes: some Collection<UInt8>, isTrusted: (StreamOpener) -> Bool = { _ in true }
    ) throws(BusSecurityError) -> [UInt8] {
        switch mode {
        case .clear:
            return Array(bytes)
        case .undecided(let opener, var beginning):
            beginning += bytes
            switch StreamOpener.isSealed(beginning) {
            case nil:
                mode = .undecided(opener, beginning: beginning)
                return []
            case true?:
                mode = .sealed(opener)
                return try receive(beginning, isTrusted: isTrusted)
            case false?:
                guard acceptsClear else { throw .clear }
                mode = .clear
                return beginning
            }
        case .sealed(var opener):
            // The copy in `mode` would make every append of the opener copy its buffer.
            mode = .clear
            let plain = try opener.receive(bytes)
            guard plain.isEmpty || isTrusted(opener) else {
                throw .malformed(
                    """
                    this connection uses a secret that is no longer in --cluster-secret-file; \
                    reconnecting
                    """)
            }
            mode = .sealed(opener)
            return plain
        }
    }
}
