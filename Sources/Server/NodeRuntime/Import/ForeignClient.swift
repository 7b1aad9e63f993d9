import EmberCluster
import KeyImport
import NIOCore
import Synchronization

/// Sends the source of an import, or the target of an export, every request that is not part of the
/// copy: reports, checks and write pauses.
final class ForeignClient: Sendable {
    typealias Round = [(address: ImportAddress, result: Result<SourceReport, ImportError>)]

    private let credentials: ImportCredentials
    private let security: ImportSecurity
    private let loop: any EventLoop
    /// Connections of earlier rounds that nobody uses now.
    private let idle = Mutex<[ImportAddress: Conversation]>([:])

    private let endpointTypes = Mutex<[ImportAddress: EndpointType]>([:])

    /// A silent node delays a round by so much.
    static let pollTimeout = Duration.seconds(2)
    /// From a seed to the members of its cluster, or along replicas to their primary.
    private static let roundLimit = 4

    init(_ credentials: ImportCredentials, _ security: ImportSecurity, on loop: any EventLoop) {
        self.credentials = credentials
        self.security = security
        self.loop = loop
    }

    func talk<Value: Sendable>(
        to address: ImportAddress, timeout: Duration = .seconds(10),
        _ body: (Conversation) async throws(ImportError) -> Value
    ) async throws(ImportError) -> Value {
        let conversation = try await Conversation.open(
            address, credentials.source, tls: security.toForeign(address), timeout: timeout,
            on: loop)
        defer { conversation.close() }
        return try await body(conversation)
    }

    /// Sends a request to all servers at once. The results have the order of the addresses.
    private func ask<Value: Sendable>(
        _ addresses: [ImportAddress],
        _ request: @escaping @Sendable (ImportAddress) async throws(ImportError) -> Value
    ) async -> [Result<Value, ImportError>] {
        let tasks = addresses.map { address in
            Task { () -> Result<Value, ImportError> in
                do throws(ImportError) { return .success(try await request(address)) } catch {
                    return .failure(error)
                }
            }
        }
        var results: [Result<Value, ImportError>] = []
        for task in tasks { results.append(await task.value) }
        return results
    }

    // MARK: Reports

    /// Asks all nodes at once. The results have the order of the addresses.
    func poll(_ addresses: [ImportAddress], timeout: Duration = pollTimeout) async -> Round {
        let results = await ask(addresses) { (address) throws(ImportError) in
            try await self.report(of: address, timeout: timeout)
        }
        return zip(addresses, results).map { ($0, $1) }
    }

    /// Asks all sentinels at once. Empty if the import request names none.
    func pollSentinels(timeout: Duration = pollTimeout) async -> [Result<
        SentinelReport, ImportError
    >] {
        guard let sentinels = security.sentinels else { return [] }
        let addresses = sentinels.addresses.map { ImportAddress(host: $0.host, port: $0.port) }
        return await ask(addresses) { (address) throws(ImportError) in
            do throws(ImportError) {
                return try await self.report(on: sentinels.name, of: address, timeout)
            } catch {
                switch error {
                case .refused(let text): throw .refused("\(text) (the sentinel \(address))")
                case .unauthenticated(let text, _): throw .unauthenticated(text, sentinel: address)
                default: throw error
                }
            }
        }
    }

    /// Updates the topology until all its primaries have answered.
    ///
    /// - Parameter followsReplica: Whether the first seed may be a stand-alone replica.
    /// - Returns: Their reports.
    func findPrimaries(
        in topology: inout SourceTopology, followsReplica: Bool
    ) async throws(ImportError) -> [SourceReport] {
        let sentinels = await pollSentinels(timeout: .seconds(5))
        let answers = sentinels.compactMap { try? $0.get() }
        if answers.isEmpty { _ = try sentinels.first?.get() }
        topology.update(sentinels: answers)
        var round: Round = []
        for number in 0..<Self.roundLimit {
            let asked = topology.addresses
            round = await poll(asked, timeout: .seconds(5))
            if number == 0, !followsReplica, sentinels.isEmpty,
                let named = try? round[0].result.get(),
                !named.isCluster, !named.isPrimary
            {
                throw .refused("\(named.address) is a replica; use the address of its primary")
            }
            topology.update(round.reports)
            if let reports = topology.primaryReports { return reports }
            if topology.addresses == asked { break }
        }
        if let blocker = topology.blocker { throw .busy(blocker) }
        _ = try round.first { $0.address == topology.missingAddress }?.result.get()
        throw .busy(
            """
            the node \(topology.missingAddress) reports no primary that owns slots; check \
            CLUSTER NODES there
            """)
    }

    private func report(
        of address: ImportAddress, timeout: Duration
    ) async throws(ImportError) -> SourceReport {
        try await reuse(address, credentials.source, security.toForeign(address), timeout) {
            (conversation) throws(ImportError) in
            var report = try SourceReport(
                of: address, info: await conversation.ask("INFO").text ?? "")
            if report.isCluster {
                let nodes = try await conversation.ask("CLUSTER", "NODES").text ?? ""
                let type = try await self.endpointType(of: report, conversation)
                try report.add(nodes: nodes, type: type)
            }
            return report
        }
    }

    /// Asks each node once, because `CLUSTER SLOTS` is slow if the slots are fragmented.
    private func endpointType(
        of node: SourceReport, _ conversation: Conversation
    ) async throws(ImportError) -> EndpointType {
        guard node.hasEndpointTypes else { return .ip }
        let address = node.address
        if let known = endpointTypes.withLock({ $0[address] }) { return known }
        let type: EndpointType?
        do throws(ImportError) {
            type = EndpointType(slots: try await conversation.ask("CLUSTER", "SLOTS"))
        } catch {
            guard case .refused = error else { throw error }
            type = .ip
        }
        endpointTypes.withLock { $0[address] = type }
        return type ?? .ip
    }

    private func report(
        on name: String, of sentinel: ImportAddress, _ timeout: Duration
    ) async throws(ImportError) -> SentinelReport {
        try await reuse(sentinel, credentials.sentinels, security.toSentinel(sentinel), timeout) {
            (conversation) throws(ImportError) in
            try SentinelReport(await conversation.replies(to: SentinelReport.requests(for: name)))
        }
    }

    /// Talks on the connection of an earlier round, and keeps it for the next one.
    private func reuse<Value: Sendable>(
        _ address: ImportAddress, _ credentials: SourceCredentials?, _ tls: OutgoingTLS?,
        _ timeout: Duration, _ body: (Conversation) async throws(ImportError) -> Value
    ) async throws(ImportError) -> Value {
        func talk(on conversation: Conversation) async throws(ImportError) -> Value {
            do throws(ImportError) {
                let value = try await body(conversation)
                idle.withLock { $0.updateValue(conversation, forKey: address) }?.close()
                return value
            } catch {
                conversation.close()
                throw error
            }
        }
        // The server may have closed an old connection, so a new one is tried, too.
        if let old = idle.withLock({ $0.removeValue(forKey: address) }), old.isOpen,
            let value = try? await talk(on: old)
        {
            return value
        }
        return try await talk(
            on: Conversation.open(address, credentials, tls: tls, timeout: timeout, on: loop))
    }

    // MARK: The source of an import

    /// Finds the primaries of a source, and what all of them allow.
    ///
    /// - Throws: The first thing that the import needs and does not get.
    func inspectSource(
        _ topology: inout SourceTopology, isFirst: Bool, merges: Bool, databaseCount: Int?
    ) async throws(ImportError) -> SourceAbilities {
        let primaries = try await findPrimaries(in: &topology, followsReplica: !isFirst)
        let feed = try await chooseFeed(for: primaries, merges: merges)
        var common = SourceAbilities(feed: feed, allowsPause: true)
        for primary in primaries {
            let (abilities, refusals) = try await check(primary, feed, databaseCount: databaseCount)
            if let refusal = refusals.first { throw refusal }
            common = common.intersection(abilities)
        }
        return common
    }

    /// The feed that the operator has asked for, or else the best one that the primaries allow.
    ///
    /// - Throws: Also if one of them cannot be a source at all.
    func chooseFeed(
        for primaries: [SourceReport], merges: Bool
    ) async throws(ImportError) -> ChangeFeedKind {
        if let refusal = primaries.lazy.compactMap(\.refusalAsSource).first { throw refusal }
        if let feed = credentials.feed { return feed }
        return try await SourcePermission.chooseFeed(for: primaries, merges: merges) {
            (node, requests) throws(ImportError) in
            try await talk(to: node.address) { (conversation) throws(ImportError) in
                try await conversation.replies(to: requests)
            }
        }
    }

    /// - Parameter databaseCount: Of this cluster; nil in the keyspace `slots`.
    /// - Returns: With one error for each reason why the import cannot use the node with this feed.
    func check(
        _ node: SourceReport, _ feed: ChangeFeedKind, databaseCount: Int?
    ) async throws(ImportError) -> (abilities: SourceAbilities, refusals: [ImportError]) {
        try await talk(to: node.address) { (conversation) throws(ImportError) in
            try await SourcePermission.check(
                node, feed: feed, databaseCount: databaseCount, ask: conversation.replies)
        }
    }

    /// Pauses writes on all these servers at once. A pause that lasts longer is not shortened.
    ///
    /// - Returns: Each server's report, from the process that has confirmed the pause.
    func pauseWriters(
        of addresses: [ImportAddress], for time: Duration
    ) async -> Result<[SourceReport], ImportError> {
        let results = await ask(addresses) { (address) throws(ImportError) in
            try await self.talk(to: address, timeout: Self.pollTimeout) {
                (conversation) throws(ImportError) in
                try await conversation.ask("CLIENT", "PAUSE", "\(time.wholeMilliseconds)", "WRITE")
                return try SourceReport(
                    of: address, info: await conversation.ask("INFO").text ?? "")
            }
        }
        return Result { () throws(ImportError) in
            try zip(addresses, results).map { (address, result) throws(ImportError) in
                guard case .failure(.refused(let text)) = result else { return try result.get() }
                throw .interrupted("\(address) has refused to pause writes: \(text)")
            }
        }
    }
}

extension ForeignClient.Round {
    var reports: [SourceReport] { compactMap { try? $0.result.get() } }
}
