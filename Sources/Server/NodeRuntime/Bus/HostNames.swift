import Glibc
import NIOCore
import NIOPosix

/// The IP addresses of the members' host names.
///
/// A name is looked up again at intervals, and earlier when its node does not answer, because the
/// node may have moved. The intervals are short while an answer is new: after a restart of all
/// nodes, a cache may still give a name the address that another node has now. The old addresses
/// stay in use until there is a new answer. Each name has at most one look-up at a time. Look-ups
/// have their own threads, so a slow name server delays only its own names.
///
/// Confined to its event loop.
final class HostNames {
    struct Intervals: Sendable {
        /// Minimum time between two look-ups of a name. A failure is remembered for the same time.
        var least = TimeAmount.seconds(1)
        /// The longest time after which a name is looked up again, even if its node answers.
        var usual = TimeAmount.seconds(60)

        init() {}
    }

    /// Why a name has no address.
    struct Unknown: Error, CustomStringConvertible {
        let description: String

        init(_ description: String) { self.description = description }
    }

    typealias Resolver = @Sendable (String) throws -> [SocketAddress]

    private struct Entry {
        /// The addresses; the first one is used. Their ports are 0.
        var addresses: [SocketAddress] = []
        var isNumeric = false
        var isDoubted = false
        var failure: Unknown?
        /// When the last look-up ended.
        var resolvedAt: NIODeadline?
        /// When the name first had these addresses.
        var changedAt = NIODeadline.distantPast
        var underWay: EventLoopFuture<[SocketAddress]>?
    }

    /// Maximum number of stored names, because unknown senders may announce any name.
    private static let countLimit = 1_024
    /// Number of look-up threads. When so many names are slow, the others must wait.
    private static let threadCount = 8

    private let loop: any EventLoop
    private let intervals: Intervals
    private let resolver: Resolver
    private var entries: [String: Entry] = [:]
    private var threads: NIOThreadPool?
    private var isClosed = false
    /// Called with the new addresses when a name has lost one.
    var moved: (_ host: String, [SocketAddress]) -> Void = { _, _ in }
    /// Called after each look-up, with its error if the name has no address.
    var resolved: (_ host: String, Unknown?) -> Void = { _, _ in }

    init(
        loop: any EventLoop, intervals: Intervals = Intervals(),
        resolver: @escaping Resolver = HostNames.askSystem
    ) {
        self.loop = loop
        self.intervals = intervals
        self.resolver = resolver
    }

    // MARK: Asking

    /// The known addresses, best first. Starts a look-up in the background if one is due.
    func known(_ host: String) -> [SocketAddress] {
        let entry = entry(of: host)
        if isDue(entry) { begin(host) }
        return entry.addresses
    }

    /// The known addresses, or the result of the running look-up.
    func addresses(of host: String) -> EventLoopFuture<[SocketAddress]> {
        let known = known(host)
        if !known.isEmpty { return loop.makeSucceededFuture(known) }
        let entry = entry(of: host)
        return entry.underWay
            ?? loop.makeFailedFuture(entry.failure ?? Unknown("no address found for \(host)"))
    }

    /// The error of the last look-up; nil if it succeeded.
    func failure(of host: String) -> Unknown? { entries[host]?.failure }

    // MARK: Learning

    /// No node answers at this name's address. Looks the name up again, because the address may
    /// have changed.
    func doubt(_ host: String) {
        guard entries[host]?.isNumeric == false else { return }
        entries[host]?.isDoubted = true
        _ = known(host)
    }

    /// Moves this address to the front, because a stream has reached the node there. Datagrams use
    /// it too.
    func prefer(_ address: SocketAddress, for host: String) {
        move(address, of: host) { addresses, found in [found] + addresses }
    }

    /// Moves this address to the end, because nothing can be sent there. The next address is used.
    func avoid(_ address: SocketAddress, for host: String) {
        move(address, of: host) { addresses, found in addresses + [found] }
    }

    private func move(
        _ address: SocketAddress, of host: String,
        _ arranged: ([SocketAddress], SocketAddress) -> [SocketAddress]
    ) {
        guard var addresses = entries[host]?.addresses, addresses.count > 1,
            let index = addresses.firstIndex(where: { $0.ipAddress == address.ipAddress })
        else { return }
        let found = addresses.remove(at: index)
        entries[host]?.addresses = arranged(addresses, found)
    }

    /// Running look-ups end by themselves; nothing waits for them. No other begins.
    func close() {
        isClosed = true
        threads?.shutdownGracefully { _ in }
        threads = nil
    }

    // MARK: Looking up

    private func entry(of host: String) -> Entry {
        if let known = entries[host] { return known }
        if entries.count >= Self.countLimit { entries = entries.filter { $1.underWay != nil } }
        var entry = Entry()
        if let numeric = try? SocketAddress(ipAddress: host, port: 0) {
            entry.addresses = [numeric]
            entry.isNumeric = true
        }
        entries[host] = entry
        return entry
    }

    private func isDue(_ entry: Entry) -> Bool {
        guard !isClosed, !entry.isNumeric, entry.underWay == nil else { return false }
        guard let resolvedAt = entry.resolvedAt else { return true }
        let isUrgent = entry.isDoubted || entry.addresses.isEmpty
        let age = (resolvedAt - entry.changedAt).nanoseconds
        let usual = min(intervals.usual, max(intervals.least, .nanoseconds(age / 4)))
        return resolvedAt + (isUrgent ? intervals.least : usual) <= .now()
    }

    private func begin(_ host: String) {
        let threads = threads ?? NIOThreadPool(numberOfThreads: Self.threadCount)
        if self.threads == nil { threads.start() }
        self.threads = threads
        let resolver = resolver
        let answer = threads.runIfActive(eventLoop: loop) { try resolver(host) }
        entries[host]?.underWay = answer
        let bound = NIOLoopBound(self, eventLoop: loop)
        answer.whenComplete { bound.value.record(host, $0) }
    }

    private func record(_ host: String, _ answer: Result<[SocketAddress], any Error>) {
        guard var entry = entries[host] else { return }
        let former = Set(entry.addresses)
        entry.underWay = nil
        entry.isDoubted = false
        entry.resolvedAt = .now()
        switch answer {
        case .success(var found):
            // The address in use stays first if the name still has it.
            if let used = entry.addresses.first, let index = found.firstIndex(of: used) {
                found.insert(found.remove(at: index), at: 0)
            }
            if Set(found) != former { entry.changedAt = entry.resolvedAt ?? .now() }
            entry.addresses = found
            entry.failure = nil
        case .failure(let error):
            // Keeps the old addresses. Members must stay connected when only the name server is
            // down.
            entry.failure = error as? Unknown ?? Unknown("\(error)")
        }
        entries[host] = entry
        resolved(host, entry.addresses.isEmpty ? entry.failure : nil)
        if !former.isSubset(of: entry.addresses) { moved(host, entry.addresses) }
    }

    /// `getaddrinfo`, which blocks.
    static let askSystem: Resolver = { host in
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var first: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(host, nil, &hints, &first)
        guard status == 0 else { throw Unknown(String(cString: gai_strerror(status))) }
        defer { freeaddrinfo(first) }
        var found: [SocketAddress] = []
        var next = first
        while let info = next?.pointee {
            next = info.ai_next
            guard let address = info.ai_addr.flatMap({ SocketAddress($0, host: host) }) else {
                continue
            }
            found.append(address)
        }
        return found
    }
}

extension SocketAddress {
    fileprivate init?(_ address: UnsafePointer<sockaddr>, host: String) {
        let bytes = UnsafeRawPointer(address)
        switch Int32(address.pointee.sa_family) {
        case AF_INET: self.init(bytes.loadUnaligned(as: sockaddr_in.self), host: host)
        case AF_INET6: self.init(bytes.loadUnaligned(as: sockaddr_in6.self), host: host)
        default: return nil
        }
    }

    func withPort(_ port: Int) -> SocketAddress {
        var address = self
        address.port = port
        return address
    }
}

/// Gives the addresses in ``HostNames`` to NIO when it opens a stream.
struct KnownNames: Resolver {
    let names: NIOLoopBound<HostNames>

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        query(host, port, .inet)
    }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        query(host, port, .inet6)
    }

    func cancelQueries() {}

    private func query(
        _ host: String, _ port: Int, _ family: NIOBSDSocket.ProtocolFamily
    ) -> EventLoopFuture<[SocketAddress]> {
        names.value.addresses(of: host).map { addresses in
            addresses.filter { $0.protocol == family }.map { $0.withPort(port) }
        }
    }
}
