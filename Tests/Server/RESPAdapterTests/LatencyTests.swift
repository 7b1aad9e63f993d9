import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Testing

@testable import RESPAdapter

/// The latency that clients have, and its causes (see "Health is what clients experience" in
/// RESPAdapter/DESIGN.md).
@Suite struct LatencyTests {
    /// Ten seconds in which the thread is stalled once, or a queue waits all the time.
    private func window(
        stall: Duration = .zero, queue: (LatencySamples.Wait, Duration)? = nil,
        commands: [String: Double] = [:], busy: Double = 1, diskWrites: Double = 0,
        lockWaits: Double = 0
    ) -> LatencyWindow {
        let length = NodeLatency.window
        var end = LatencyReading(at: Instant.zero.advanced(by: length))
        end.samples.add(delay: stall)
        for _ in 0..<Int((length - stall) / LatencySamples.interval) {
            end.samples.add(delay: .microseconds(50), queue: queue)
        }
        for (name, share) in commands {
            end.commands[.named(name)] = .init(count: 10, nanoseconds: UInt64(share * 1e10))
        }
        end.processorTimes = [("io-0", length * busy)]
        end.diskWriteNanoseconds = UInt64(diskWrites * 1e10)
        end.lockWaitNanoseconds = UInt64(lockWaits * 1e10)
        return LatencyWindow(from: LatencyReading(at: .zero), to: end, waiting: LatencySamples())
    }

    private func causes(
        of window: LatencyWindow, _ workloads: [LatencyCause] = [], evident: [LatencyCause] = []
    ) -> [String] {
        let all =
            workloads.map { Workload(cause: $0) }
            + evident.map { Workload(cause: $0, isEvident: true) }
        return window.causes { all }.map { "\($0.kind)\($0.name.isEmpty ? "" : " \($0.name)")" }
    }

    @Test func `a stall counts for all the requests that would have arrived during it`() {
        let window = window(stall: .seconds(1))
        #expect(window.percentile(permille: 500) < .milliseconds(1))
        #expect((.milliseconds(900) ... .milliseconds(1_020)) ~= window.percentile(permille: 990))
    }

    @Test func `the wait for a turn counts only for pipelines, and a stall is not added to it`() {
        var samples = LatencySamples()
        samples.add(delay: .milliseconds(1), turnWait: .milliseconds(300))
        samples.add(delay: .milliseconds(80), turnWait: .milliseconds(80))
        #expect(samples.histogram.count(above: .milliseconds(100)) == 0)
        #expect(samples.pipelined.count(above: .milliseconds(100)) == 1)
    }

    @Test func `the culprit of a stall is named, and its victims are not`() {
        let stalled = window(stall: .seconds(8), commands: ["eval": 0.8, "get": 0.01])
        let workloads = [
            LatencyCause(.script, "report", share: 0.8), LatencyCause(.client, "batch", share: 0.8),
            LatencyCause(.client, "shop", share: 0.01),
        ]
        #expect(
            causes(of: stalled, workloads) == ["script report", "command eval", "client batch"])
    }

    @Test func `a long script and a flood are named beside a larger culprit`() {
        let stalled = window(stall: .seconds(8), busy: 0.1, diskWrites: 0.7)
        let evident = [
            LatencyCause(.script, "report", share: 0.03),
            LatencyCause(.pipelines, "tracker", share: 0.01),
        ]
        #expect(
            causes(of: stalled, evident: evident) == ["disk", "script report", "pipelines tracker"])
    }

    @Test func `a stall that no command explains has another cause`() {
        #expect(causes(of: window(stall: .seconds(8), busy: 0.1)) == ["cpu"])
        #expect(causes(of: window(stall: .seconds(8), busy: 0.8)) == ["network"])
        #expect(causes(of: window(stall: .seconds(8), busy: 0, lockWaits: 0.8)) == ["background"])
        #expect(causes(of: window(stall: .seconds(8), busy: 0, diskWrites: 0.8)) == ["disk"])
    }

    @Test func `commands are not blamed while requests wait for something else`() {
        for wait in [LatencySamples.Wait.disk, .replica, .lease, .pause] {
            let waiting = window(queue: (wait, .milliseconds(200)), commands: ["set": 0.3])
            #expect(causes(of: waiting) == ["\(wait)"])
        }
    }

    // MARK: Staying slow

    /// The seconds of five minutes in which the node is slow.
    private func slowSeconds(
        asReplica: Range<Int> = 0..<0, _ slowCount: (_ second: Int) -> Double
    ) -> [Int] {
        var judge = SlownessJudge()
        return (0..<300).filter { second in
            let end = Instant.zero.advanced(by: .seconds(second))
            judge.add(
                .init(
                    end: end, sampleCount: 50, slowCount: slowCount(second),
                    isPrimary: !asReplica.contains(second)))
            return judge.isSlow
        }
    }

    @Test func `a node is slow from 15 s after the waits begin until 30 s after they end`() {
        #expect(slowSeconds { (100...160).contains($0) ? 1 : 0 } == Array(115..<190))
    }

    @Test func `a burst, two stalls and rare slow requests do not make a node slow`() {
        #expect(slowSeconds { (100...110).contains($0) ? 50 : 0 } == [])
        #expect(slowSeconds { [100, 120].contains($0) ? 50 : 0 } == [])
        #expect(slowSeconds { [100, 101, 102, 140].contains($0) ? 50 : 0 } == [])
        #expect(slowSeconds { $0 % 3 == 0 ? 1 : 0 } == [])
    }

    @Test func `a stall every 15 s keeps a node slow`() {
        #expect(slowSeconds { $0 % 15 == 0 ? 40 : 0 } == Array(30..<300))
    }

    @Test func `a job that stalls a node once a minute keeps it slow until the job stops`() {
        #expect(slowSeconds { $0 < 200 && $0 % 60 < 10 ? 50 : 0 } == Array(64..<266))
    }

    @Test func `a few slow requests after an incident neither prolong nor renew it`() {
        let seconds = slowSeconds { $0 < 20 ? 50 : [40, 70, 72].contains($0) ? 4 : 0 }
        #expect(seconds == Array(15..<49))
    }

    @Test func `the stalls of a primary do not count after its failover`() {
        let cuts: (Int) -> Double = { [10, 11, 40, 41, 70, 71].contains($0) ? 50 : 0 }
        #expect(slowSeconds(cuts).count > 30)
        #expect(slowSeconds(asReplica: 73..<300, cuts) == [70, 71, 72])
        #expect(slowSeconds(asReplica: 43..<60, cuts) == [])
    }

    @Test func `a former primary whose readers wait too becomes slow again`() {
        let seconds = slowSeconds(asReplica: 50..<300) { _ in 50 }
        #expect(seconds == Array(15..<50) + Array(65..<300))
    }

    // MARK: Real threads

    /// Returns when the node's own measurement names the cause.
    private func wait(for kind: LatencyCause.Kind, at node: TestNode) async throws {
        let end = NodeClock.now().advanced(by: .seconds(60))
        while true {
            let latency = node.control.published.latency
            if latency.p99 > .milliseconds(100),
                latency.slowness?.causes.contains(where: { $0.kind == kind }) == true
            {
                return
            }
            try #require(NodeClock.now() < end, "\(kind) is not among the causes: \(latency)")
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    @Test(arguments: [LatencyCause.Kind.replica, .disk])
    func `a held reply is latency, although the thread is idle`(_ kind: LatencyCause.Kind)
        async throws
    {
        try await withNode { node, client in
            let effects = node.control.published.effects
            if kind == .disk { effects.flush(through: 0) } else { effects.release(through: 0) }
            effects.write(through: 1)
            try await client.send("SET k 1\r\n")
            try await wait(for: kind, at: node)
            effects.flush(through: 1)
            effects.release(through: 1)
            try await client.expectReply(is: "+OK\r\n")
        }
    }

    @Test func `pipelines that wait for their turn are sampled`() async throws {
        try await withNode { node, client in
            var workers: [RESPClient] = []
            for _ in 0..<100 { workers.append(try await node.client()) }
            let script = client.request(["EVAL", "for i = 1, 3e5 do end return 1", "0"])
            for worker in workers { worker.pour(String(repeating: script, count: 8)) }
            for worker in workers {
                for _ in 0..<8 { try await worker.expectReply(is: ":1\r\n") }
            }
            let samples = node.server.latencySamples
            let limit = Duration.milliseconds(30)
            #expect(samples.pipelined.count(above: limit) > samples.histogram.count(above: limit))
        }
    }

    @Test func `a paused request is latency`() async throws {
        try await withNode { node, client in
            try await client.expect("CLIENT", "PAUSE", "120000", "WRITE", is: "+OK\r\n")
            try await client.send("SET k 1\r\n")
            try await wait(for: .pause, at: node)
            try await node.client().expect("CLIENT", "UNPAUSE", is: "+OK\r\n")
        }
    }

    @Test func `a script is named while it still blocks its thread`() async throws {
        let configure: (inout RESPServerSettings) -> Void = {
            $0.scripts.busyMilliseconds = 2
            $0.scripts.limitMilliseconds = 120_000
        }
        try await withNode(configure: configure) { node, client in
            try await client.send(words: ["EVAL", "while true do end", "0"])
            try await wait(for: .script, at: node)
            try await node.client().expect("SCRIPT", "KILL", is: "+OK\r\n")
        }
    }

    @Test func `the wait for another command's partition is not execution time`() async throws {
        try await withNode { node, client in
            // The first request starts the probes.
            try await client.expect("PING", is: "+PONG\r\n")
            let partitions = node.keyspace.partitions
            for index in 0..<partitions.layout.partitionCount { _ = partitions.lock(index) }
            let waited: Result<Void, any Error>
            do {
                try await client.send("GET k\r\n")
                waited = .success(try await wait(for: .background, at: node))
            } catch {
                waited = .failure(error)
            }
            for index in 0..<partitions.layout.partitionCount { partitions.unlock(index) }
            try waited.get()
            try await client.expectReply(is: "$-1\r\n")
            let get = try #require(node.server.commands.first { $0.name == "get" })
            #expect(get.nanoseconds < 100_000_000)
        }
    }
}
