// Sentinels that watch a source decide which of its servers is the primary.

/// One sentinel's answer about a primary.
package struct SentinelReport: Sendable {
    let primary: ImportAddress
    /// Each failover raises it.
    let epoch: UInt64
    let isFailingOver: Bool
    /// The replicas that the sentinel does not take for dead. It may promote one that has lost its
    /// link to the primary.
    let replicas: [ImportAddress]
    /// The replicas, alive or dead, that have told the sentinel the priority 0.
    let neverPromoted: Set<ImportAddress>

    /// While a failover ends, only the second reply names the promoted replica.
    package static func requests(for name: String) -> [[UInt8]] {
        ["MASTER", "GET-MASTER-ADDR-BY-NAME", "REPLICAS"].map { request("SENTINEL", $0, name) }
    }

    /// - Parameter replies: To ``requests(for:)``.
    /// - Throws: ``ImportError/refused(_:)`` unless it is a sentinel that knows the name.
    package init(_ replies: [Reply]) throws(ImportError) {
        if let error = replies.lazy.compactMap(\.error).first { throw error }
        guard replies.count == 3, case .list(let listed) = replies[2] else { throw .protocolBroken }
        let server = Server(replies[0])
        let words = Server(replies[1]).words
        guard words.count == 2, let primary = ImportAddress(words[0], words[1]),
            let epoch = server["config-epoch"].flatMap({ UInt64($0) })
        else { throw .protocolBroken }
        self.primary = primary
        self.epoch = epoch
        isFailingOver = server.has(flag: "failover_in_progress")
        replicas = listed.map(Server.init).filter { !$0.has(flag: "s_down") }
            .compactMap { ImportAddress($0["ip"], $0["port"]) }
        neverPromoted = Set(
            listed.map(Server.init).filter { $0["slave-priority"] == "0" }
                .compactMap { ImportAddress($0["ip"], $0["port"]) })
    }

    /// A sentinel describes a server by a list in which names and values alternate.
    private struct Server {
        let words: [Substring]

        init(_ reply: Reply) {
            words = (reply.strings ?? []).map { String(decoding: $0, as: UTF8.self)[...] }
        }

        subscript(name: Substring) -> Substring? {
            stride(from: 1, to: words.count, by: 2).first { words[$0 - 1] == name }
                .map { words[$0] }
        }

        func has(flag: Substring) -> Bool {
            self["flags"]?.split(separator: ",").contains(flag) == true
        }
    }
}

/// The primary by the newest configuration that a sentinel has reported.
struct SentinelWatch: Sendable {
    private let sentinelCount: Int
    private var epoch: UInt64 = 0
    private(set) var primary: ImportAddress?
    /// The living replicas by all sentinels that have this configuration. It may have repeats.
    private(set) var replicas: [ImportAddress] = []
    /// The replicas that have the priority 0 for every sentinel that has answered.
    private(set) var neverPromoted: Set<ImportAddress> = []
    /// The number of sentinels that have answered in the latest round.
    private var answerCount = 0
    private var isOutdated = false
    private var isFailingOver = false

    init(sentinelCount: Int) { self.sentinelCount = sentinelCount }

    /// Why another server may be the primary now, or soon; nil if nothing suggests that.
    var blocker: String? {
        guard !isOutdated else { return doubt }
        return isFailingOver ? "a Sentinel failover is in progress" : nil
    }

    /// Why a failover may have gone unnoticed; nil if enough sentinels are up to date.
    ///
    /// Once a majority of the sentinels knows of a failover, any half of them has one that knows.
    var doubt: String? {
        guard answerCount * 2 >= sentinelCount else {
            return """
                too few sentinels respond (\(answerCount) of \(sentinelCount)), so a failover \
                could go unnoticed; make at least half of them reachable from this node
                """
        }
        guard isOutdated else { return nil }
        return """
            the responding sentinels have an outdated view of the source's primary; check that all \
            sentinels are reachable
            """
    }

    /// Takes the reports of the sentinels that have answered in one round.
    ///
    /// A sentinel that was cut off names a former primary. So a lower epoch counts only if all have
    /// answered: then they were set up anew.
    mutating func update(_ reports: [SentinelReport]) {
        answerCount = reports.count
        guard let newest = reports.map(\.epoch).max(),
            newest >= epoch || reports.count == sentinelCount
        else {
            isOutdated = true
            return
        }
        let named = reports.filter { $0.epoch == newest }.map(\.primary)
        if !named.contains(where: { $0 == primary }) { primary = named[0] }
        replicas = reports.filter { $0.epoch == newest }.flatMap(\.replicas)
        neverPromoted = reports.reduce(reports[0].neverPromoted) {
            $0.intersection($1.neverPromoted)
        }
        epoch = newest
        isOutdated = false
        isFailingOver = reports.contains(where: \.isFailingOver)
    }
}
