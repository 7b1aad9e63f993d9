import EmberCluster
import Keyspace
import RESPCodec

/// The next requests of a pipeline. They are parsed and routed before their turn, so that their
/// keys can be prefetched together (see "Keys are prefetched in groups" in Keyspace/DESIGN.md).
///
/// It only saves work, and may be emptied at any time. It takes nothing but whole, valid arrays.
/// The connection's own parser reads everything else, and is the only one that reports errors.
///
/// Owner: an I/O thread. The requests point into the input of its present batch.
struct RequestLookahead: ~Copyable {
    struct Request {
        let frame: CommandFrame
        let byteCount: Int
        let route: RoutedRequest?
    }

    /// These limits bound the work that is done twice when a batch ends early. A request with more
    /// arguments is not read ahead. If it has many keys, its command prefetches them.
    private static var argumentLimit: Int { 128 }
    private static var byteLimit: Int { 64 << 10 }
    private static var requestLimit: Int { KeyPrefetch.groupLimit }

    private let counters: ThreadCounters
    private var parser: RequestParser
    private var keys = KeyPrefetch()
    private let requests = UnsafeMutablePointer<Request>.allocate(capacity: requestLimit)
    private let arguments = UnsafeMutablePointer<ArgumentRange>.allocate(
        capacity: requestLimit * argumentLimit)
    private var count = 0
    private var takenCount = 0

    /// - Parameter limits: Those of a client that is logged in.
    init(limits: RequestLimits, counters: ThreadCounters) {
        self.counters = counters
        var limits = limits
        limits.argumentLimit = min(limits.argumentLimit, Self.argumentLimit)
        parser = RequestParser(limits: limits)
    }

    deinit {
        requests.deallocate()
        arguments.deallocate()
    }

    @inline(__always)
    mutating func removeAll() {
        count = 0
        takenCount = 0
    }

    /// The request is valid until the next call of ``read(behind:of:in:database:by:from:)``.
    @inline(__always)
    mutating func next() -> Request? {
        guard takenCount < count else { return nil }
        takenCount &+= 1
        return requests[takenCount &- 1]
    }

    /// Reads the requests that follow the first one of the input, and prefetches the keys of all.
    ///
    /// - Returns: The route of the first request.
    @inline(never)
    mutating func read(
        behind first: CommandFrame, of byteCount: Int, in input: UnsafeRawBufferPointer,
        database: Database?, by table: CommandTable, from partitions: LockedPartitions
    ) -> RoutedRequest? {
        removeAll()
        let seed = partitions.seed
        let firstRoute = keys.add(first, in: database, by: table, seed: seed)
        if let firstRoute { counters.prefetchTime(of: firstRoute.slot) }
        var start = byteCount
        let end = min(input.count, start &+ Self.byteLimit)
        var unused = arguments
        while count < Self.requestLimit &- 1, start < end,
            let (frame, size) = parser.nextArray(.init(rebasing: input[start..<end]))
        {
            let route = keys.add(frame, in: database, by: table, seed: seed)
            if let route { counters.prefetchTime(of: route.slot) }
            (requests + count).initialize(
                to: Request(frame: frame.copy(withRangesAt: unused), byteCount: size, route: route))
            unused += frame.count
            start &+= size
            count &+= 1
        }
        keys.fetch(from: partitions)
        return firstRoute
    }
}

extension RESPConnection {
    /// Reads the first request of the input, unless it has been read ahead. A lone request passes
    /// only a few branches here.
    ///
    /// - Parameter load: Gets the time of reading ahead, which belongs to no single command.
    @inline(__always)
    func nextRequest(
        in input: UnsafeRawBufferPointer, load: inout ClientLoad
    ) -> (step: RequestParser.Step, route: RoutedRequest?) {
        // The last request may have logged the client out, so that lower limits hold.
        let mayReadAhead = !parser.limits.isUnauthenticated
        if !mayReadAhead { thread.lookahead.removeAll() }
        if let request = thread.lookahead.next() {
            return (.request(request.frame, consumed: request.byteCount), request.route)
        }
        let step = parser.next(input)
        guard case .request(let frame, let count) = step, count < input.count, mayReadAhead else {
            return (step, nil)
        }
        let route = thread.lookahead.read(
            behind: frame, of: count, in: input, database: database, by: thread.commands,
            from: server.keyspace.partitions)
        load.nanoseconds &+= Int(truncatingIfNeeded: thread.timer.lap())
        return (step, route)
    }
}
