import ClusterEngine
import ClusterService
import EmberCluster

extension World {
    func startUserClients() {
        for number in 0..<plan.clients.users {
            let random = streams.stream("user client \(number)")
            start(UserClient(number: number, world: self, random: random), pause: 2)
        }
    }
}

extension Plan {
    /// Snapshots are frequent or absent, so nodes that come back install one or replay their log.
    static func changingUsers(_ random: inout SplitMix64) -> Plan {
        var plan = Plan.varied(nodeCount: 2 + random.below(5), spareCount: random.below(4), &random)
        plan.settings.snapshotByteThreshold = random.pick([4_000, 1 << 20])
        plan.disk.latencyMean = Int64(1 + random.below(20)) * 1_000_000
        plan.clients.users = 4
        plan.clients.topology = 0
        plan.clients.data = 0
        plan.addJoins(&random)
        plan.addFaults([.crash, .pause, .partition, .network], count: 10, &random)
        return plan
    }
}

/// An admin that grants and revokes passwords and tokens through any node. The clients use few
/// names, so their requests collide. No secret is granted twice.
private struct UserClient: ServiceClient {
    let number: Int
    let world: World
    var random: SplitMix64
    var requestCount = 0

    mutating func ask(_ api: ServiceAPI, at node: SimNode) async {
        guard let checker = world.checker(AccessChecker.self) else { return }
        requestCount += 1
        let request = "request-\(number)-\(requestCount)"
        do throws(ClusterError) { try await send(request, to: api.service, checker) } catch {
            world.trace(.client, node, 0) { "\(request) has failed: \(error)" }
        }
    }

    /// - Parameter request: A name that no other request has. The audit shows it as the action.
    private mutating func send(
        _ request: String, to service: ClusterService, _ checker: AccessChecker
    ) async throws(ClusterError) {
        let admin = Principal(name: "root", role: .admin)
        let acting = service.acting(
            for: Caller(principal: admin, address: "10.0.0.\(number):1", action: request))
        let user = random.pick(AccessChecker.users)
        let hash = SecretHash(words: .init(UInt64(number), UInt64(requestCount), 0, 0))
        switch random.below(12) {
        case 0..<3:
            try await acting.changeUser(named: user) { user in
                user.isEnabled = true
                if !user.passwordHashes.contains(hash) { user.passwordHashes.append(hash) }
            }.commit()
            checker.granted(.init(user: user, hash: hash, token: nil), by: request)
        case 3..<5:
            try await acting.createToken(
                TokenRequest(name: request, user: user, role: nil, expiresAt: nil, hash: hash)
            ).commit()
            checker.granted(.init(user: user, hash: hash, token: request), by: request)
        case 5..<9:
            guard !checker.valid.isEmpty else { return }
            try await revoke(random.pick(checker.valid), by: acting, checker)
        case 9:
            guard user != AccessChecker.lastingUser else { return }
            let secrets = checker.beginRevoking { $0.user == user }
            let outcome = try await acting.deleteUsers([user]).commit()
            checker.revoked(secrets, except: outcome.pending, in: world)
        default:
            // As for `FLUSHALL`, the record waits at the node for an entry of its own.
            acting.recordChange(ChangeSummary("flush_keys", of: "node:\(service.view.selfID)"))
            var refusalsDue = Instant.zero
            if await AuditFlusher(service).drain(refusalsDue: &refusalsDue) {
                checker.recorded(request)
            }
        }
    }

    private func revoke(
        _ secret: AccessChecker.Secret, by service: ClusterService, _ checker: AccessChecker
    ) async throws(ClusterError) {
        let secrets = checker.beginRevoking { $0 == secret }
        let outcome: AccessOutcome?
        if let token = secret.token {
            outcome = try await service.deleteToken(named: token).commit()
        } else {
            outcome = try await service.changeUser(named: secret.user) { user in
                user.passwordHashes.removeAll { $0 == secret.hash }
            }.commit()
        }
        // A token that is gone already gets no list of nodes, and so no promise.
        if let outcome { checker.revoked(secrets, except: outcome.pending, in: world) }
    }
}
