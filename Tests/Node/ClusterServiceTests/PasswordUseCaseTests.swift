import ClusterEngine
import EmberCluster
import SecretHashing
import Testing

@testable import ClusterService

/// Single passwords, and the sums of what other nodes count. Node 1 has no clients itself.
@Suite struct PasswordUseCaseTests {
    private let control = ScriptedControl(ViewDraft(nodes: 4))
    private let service: ClusterService

    init() async throws {
        service = ClusterService(control, memory: [:])
        control.published.access.configure(hasClusterSecret: true)
        let passwords = [hash("a"), hash("b")]
        try await service.changeUser(named: "shop") { $0.passwordHashes = passwords }.commit()
    }

    private var passwords: [SecretHash]? { service.view.state.access.users["shop"]?.passwordHashes }

    private func hash(_ password: String) -> SecretHash { SecretHash(hashing: password.utf8) }

    private func removal(of password: String) async throws -> PlannedChange<AccessOutcome?> {
        let id = service.id(ofPassword: hash(password), of: "shop")
        return try await service.removePasswords(.only(id: id), of: "shop")
    }

    @Test func `changes that were planned on the same user keep each other's work`() async throws {
        let first = try await service.addPassword(hash("c"), to: "shop")
        let second = try await service.addPassword(hash("d"), to: "shop")
        let third = try await removal(of: "a")
        #expect(try await first.commit().count == 1)
        #expect(try await second.commit().count == 1)
        try await third.commit()
        #expect(passwords == ["b", "c", "d"].map(hash))
    }

    @Test func `two removals cannot take the last two passwords`() async throws {
        let first = try await removal(of: "a")
        let second = try await removal(of: "b")
        try await first.commit()
        await #expect(throws: ClusterError.self) { try await second.commit() }
        #expect(passwords == [hash("b")])
    }

    @Test func `the counts of nodes add up, and an older or silent node is named`() async throws {
        control.answerQuestions { asked, question in
            if asked == node(3) { return .failure(.unsupported("cannot decode")) }
            guard asked == node(2) else { return nil }
            if case .revokedClients = question { return .success(.revokedClients(6)) }
            return .success(.passwordLogins([4, 2]))
        }
        let outcome = try await service.outcome(on: ChangeTerms(isDryRun: true)) {
            try await $0.deleteUser(named: "shop")
        }
        guard case .planned(let plan, _) = outcome else { throw ClusterError.internal("no plan") }
        let revoked = RevokedConnections(count: 6, unreported: [node(3), node(4)])
        #expect(plan.revoked == revoked)
        #expect(plan.warnings == [.closesConnections(revoked)])

        let user = try #require(service.view.state.access.users["shop"])
        let logins = await service.passwordLogins(of: user, in: service.view)
        #expect(logins.counts == [4, 2] && logins.unreported == revoked.unreported)
    }
}
