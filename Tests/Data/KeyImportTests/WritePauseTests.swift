import Testing

@testable import KeyImport

/// A cutover has paused the primary on port 1 and its replica on port 2. Sentinels watch them.
@Suite struct WritePauseTests {
    private var pause = WritePause(primaries: [server(1)], replicas: [server(2)])

    init() throws { try pause.begin([server(1): .success("1"), server(2): .success("2")]) }

    /// Extends the pause on the servers that answer.
    ///
    /// - Parameters:
    ///   - roles: Of the servers that answer, by port.
    ///   - sentinel: Nil if none answers.
    ///   - runIDs: Of the servers whose `run_id` is not their port.
    ///   - restartsLate: Whether they get that `run_id` only after they have extended the pause.
    /// - Returns: Why the cutover cannot succeed now.
    private mutating func extend(
        _ roles: [UInt16: String], _ sentinel: SentinelReport?, runIDs: [UInt16: String] = [:],
        restartsLate: Bool = false
    ) throws -> ImportError? {
        var results = WritePause.Results()
        for port in pause.addresses.map(\.port) {
            let runID = (restartsLate ? nil : runIDs[port]) ?? "\(port)"
            results[server(port)] = roles[port] == nil ? .failure(silence) : .success(runID)
        }
        var topology = SourceTopology(sentinelCount: 1)
        topology.update(sentinels: [try SentinelReport(naming: 1, epoch: 1)])
        topology.update(sentinels: [sentinel].compactMap { $0 })
        topology.update(
            try roles.map { port, role in
                let runID = runIDs[port] ?? "\(port)"
                return try SourceReport(
                    of: server(port), info: "redis_version:7.0.1\nrole:\(role)\nrun_id:\(runID)")
            })
        do throws(ImportError) { try pause.check(results, against: topology) } catch {
            return error
        }
        return nil
    }

    @Test mutating func `a failover that is only being attempted changes nothing`() throws {
        let sentinel = try SentinelReport(naming: 1, epoch: 1, flags: "failover_in_progress")
        #expect(try extend([1: "master", 2: "slave"], sentinel) == nil)
    }

    @Test(arguments: ["slave", "s_down,slave"])
    mutating func `a replica that has died changes nothing`(flags: String) throws {
        let sentinel = try SentinelReport(naming: 1, epoch: 1, replicas: [2: flags])
        for _ in 1...2 { #expect(try extend([1: "master"], sentinel) == nil) }
    }

    @Test mutating func `a replica that was promoted while paused must extend its pause`() throws {
        let sentinel = try SentinelReport(naming: 2, epoch: 2)
        #expect(try extend([1: "master"], sentinel) == silence)
        #expect(try extend([2: "master"], sentinel) == silence)
        #expect(try extend([1: "slave", 2: "master"], sentinel) == nil)
    }

    @Test mutating func `a replica that was promoted after its pause lapsed is a gap`() throws {
        #expect(try extend([1: "master"], SentinelReport(naming: 1, epoch: 1)) == nil)
        let error = try extend([1: "master", 2: "master"], SentinelReport(naming: 1, epoch: 1))
        #expect(error == .pauseBroken("s:2 became a primary during the cutover"))
    }

    @Test(arguments: [[1: "master", 3: "master"], [1: "master"], [:]] as [[UInt16: String]])
    mutating func `a promoted newcomer is a gap, whoever answers`(roles: [UInt16: String]) throws {
        let error = try extend(roles, SentinelReport(naming: 3, epoch: 2))
        #expect(error == .pauseBroken("s:3 became a primary during the cutover"))
    }

    @Test(arguments: [1, 2] as [UInt16], [false, true])
    mutating func `a restart of either primary is a gap`(port: UInt16, isLate: Bool) throws {
        let sentinel = try SentinelReport(naming: 2, epoch: 2)
        let error = try extend(
            [1: "slave", 2: "master"], sentinel, runIDs: [port: "new"], restartsLate: isLate)
        #expect(error == .pauseBroken("s:\(port) restarted during the cutover"))
    }

    @Test mutating func `a second address of the primary changes nothing`() throws {
        let sentinel = try SentinelReport(naming: 3, epoch: 1)
        #expect(try extend([1: "master", 3: "master"], sentinel, runIDs: [3: "1"]) == nil)
    }

    @Test(arguments: [(1, 1, true), (1, 2, true), (1, 3, false), (2, 3, true), (2, 5, false)])
    func `half of the sentinels must answer`(answering: Int, of count: Int, suffices: Bool) throws {
        var topology = SourceTopology(sentinelCount: count)
        let report = try SentinelReport(naming: 1, epoch: 1)
        topology.update(sentinels: Array(repeating: report, count: answering))
        #expect((topology.doubtAboutPrimary == nil) == suffices)
        // Copying may go on.
        #expect(topology.blocker == nil)
    }

    @Test mutating func `a new replica must be paused too, and may then be promoted`() throws {
        let sentinel = try SentinelReport(naming: 1, epoch: 1, replicas: [3: "slave"])
        let roles: [UInt16: String] = [1: "master", 2: "slave", 3: "slave"]
        let unpaused = ImportError.busy("writes have not been paused on its new replica s:3")
        #expect(try extend(roles, sentinel) == unpaused)
        #expect(pause.addresses.map(\.port) == [1, 2, 3])
        #expect(try extend([1: "master", 2: "slave"], sentinel) == silence)
        #expect(try extend(roles, sentinel) == nil)
        #expect(try extend([1: "master", 3: "master"], SentinelReport(naming: 3, epoch: 2)) == nil)
    }

    @Test mutating func `a cutover waits until a sentinel answers`() throws {
        let error = try #require(try extend([1: "master", 2: "slave"], nil))
        #expect(error.mayPass && "\(error)".contains("too few sentinels respond (0 of 1)"))
    }
}

private let silence = ImportError.notReached(server(0), "no response")

private func server(_ port: UInt16) -> ImportAddress { ImportAddress(host: "s", port: port) }
