import ClusterService
import EmberCluster
import HostSystem
import Logging
import NIOCore

/// Writes log lines about problems of the bus. Each line has the address that was tried. Repeated
/// lines are limited, so that they do not hide others.
///
/// Confined to the control event loop.
final class BusTroubles {
    /// Maximum number of remembered peers, because there may be many unknown senders.
    private static let peerLimit = 1_024

    private let published: PublishedState
    private let log: Logger
    private var loss = Recurrence()
    private var lookupFailure = Recurrence()
    /// The last host name that had no address; nil once it has one.
    private var unknownHost: String?
    private var isGossipSocketLost = false
    /// The error of the last lost datagram, by bus address.
    private var losses: [String: Int32] = [:]
    /// Addresses where every stream is closed at once.
    private var rejecting: [String: Recurrence] = [:]

    init(published: PublishedState, log: Logger) {
        self.published = published
        self.log = log
        report(isWell: true, "the gossip socket is open")
    }

    private func report(isWell: Bool, _ message: String) {
        published.report(HostCondition(.gossipSocket, isWell: isWell, message))
    }

    // MARK: Datagrams

    func sent(to address: NodeAddress) {
        if !losses.isEmpty { losses[address.bus] = nil }
    }

    func lost(to address: NodeAddress, _ target: SocketAddress, _ error: Int32) {
        if losses.count >= Self.peerLimit { losses = [:] }
        losses[address.bus] = error
        guard let count = loss.happened(at: NodeClock.now()) else { return }
        log.warning(
            "cannot send a gossip datagram; falling back to TCP",
            metadata: [
                "address": "\(address.bus)", "sent_to": "\(target.plainText)",
                "error": "\(errorName(error))", "times": "\(count)",
            ])
    }

    /// The member answers on streams, but it does not answer datagrams.
    func datagramsLost(
        by node: NodeID, at address: NodeAddress, known: [SocketAddress],
        failure: HostNames.Unknown?
    ) {
        let target = known.first?.withPort(Int(address.busPort)).plainText
        var metadata: Logger.Metadata = [
            "node_id": "\(node)", "address": "\(address.bus)", "sent_to": "\(target ?? "nowhere")",
        ]
        let advice: String
        if let target, let error = losses[address.bus] {
            metadata["error"] = "\(errorName(error))"
            advice = "this host cannot send to \(target); check its routes and firewall"
        } else if target != nil {
            advice =
                "check the member's address, and that firewalls allow UDP to the cluster bus port"
        } else {
            if let failure { metadata["error"] = "\(failure)" }
            advice = "cannot resolve the member's host name"
        }
        log.warning("member responds on TCP but not on UDP: \(advice)", metadata: metadata)
    }

    /// - Parameter error: The reason why the socket cannot be opened again; nil when it was just
    ///   lost.
    func gossipSocket(isOpen: Bool, _ error: (any Error)?, at address: SocketAddress) {
        let endpoint = "UDP at \(address.plainText)"
        defer { isGossipSocketLost = !isOpen }
        if isOpen {
            report(isWell: true, "the gossip socket is open")
            return log.notice("gossip socket reopened: \(endpoint)")
        }
        let reason = error.map { systemReason(of: $0) } ?? "closed by the operating system"
        report(
            isWell: false,
            "cannot receive gossip, because the socket for \(endpoint) is closed: \(reason)")
        // Each retry may fail for another reason. One log line is enough until a retry succeeds.
        guard !isGossipSocketLost else { return }
        log.error("gossip socket lost, trying to reopen it: \(endpoint): \(reason)")
    }

    // MARK: Host names

    /// - Parameter failure: Nil if the name has an address.
    func resolved(_ host: String, failure: HostNames.Unknown?) {
        guard failure != nil || host == unknownHost else { return }
        unknownHost = failure == nil ? nil : host
        published.lookupFailure = failure.map { "cannot resolve \(host): \($0)" }
        guard let failure, let count = lookupFailure.happened(at: NodeClock.now()) else { return }
        log.warning(
            "cannot resolve the host name of a node",
            metadata: ["host": "\(host)", "error": "\(failure)", "times": "\(count)"])
    }

    // MARK: Outsiders

    /// The peer at this address ends every stream right after it is opened.
    func rejected(by address: NodeAddress) {
        if rejecting.count >= Self.peerLimit { rejecting = [:] }
        let now = NodeClock.now()
        guard rejecting[address.bus, default: Recurrence()].happened(at: now) != nil else { return }
        log.warning(
            """
            connections to a member are closed immediately; check whether a node of another \
            cluster or version is running at its address
            """, metadata: ["address": "\(address.bus)"])
    }

    /// A member has sent a message from this address.
    func heard(from address: NodeAddress) {
        rejecting[address.bus] = nil
    }
}
