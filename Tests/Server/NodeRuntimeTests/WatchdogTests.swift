import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Glibc
import HostSystem
import Keyspace
import NIOCore
import NIOPosix
import RESPAdapter
import Synchronization
import TestKit
import Testing

@testable import NodeRuntime

/// The watchdog with real threads.
@Suite struct WatchdogTests {
    private final class Latch: Sendable {
        let isOpen = Atomic<Bool>(false)

        /// Blocks the thread.
        func wait() { while !isOpen.load(ordering: .relaxed) { usleep(1_000) } }
    }

    @Test func `samples show that a thread computes, and that it is free again`() async throws {
        let loop = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let meter = ThreadMeter()
        let threads = SampledThreads()
        let latch = Latch()
        threads.add("io-0", reading: meter.read) { loop.next().execute($0) }
        loop.next().execute {
            meter.attach()
            while !latch.isOpen.load(ordering: .relaxed) {}
            ThreadMeter.current?.countStep()
        }
        #expect(!threads.sample()[0].isOccupied)
        try await eventually("it computes") {
            threads.sample()[0].processorTime > .milliseconds(20)
        }
        #expect(threads.sample()[0].isOccupied)
        latch.isOpen.store(true, ordering: .relaxed)
        try await eventually("it is free") { !threads.sample()[0].isOccupied }
        #expect(meter.read().stepCount == 1)
        try await loop.shutdownGracefully()
    }

    @Test(arguments: WatchedThread.allCases)
    func `a thread that is stuck is named until it runs again`(thread: WatchedThread) async throws {
        let directory = try TemporaryDirectory()
        let keyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
        let data = ReplicationService(keyspace, backlogByteLimit: 1 << 20, log: quietLog)
        var settings = EngineSettings()
        settings.threadTimeout = .milliseconds(500)
        let node = try await TestNode.start(directory("a"), settings: settings, data: data)
        await node.isReady()
        let latch = Latch()
        let readers = node.runtime.published.readers
        switch thread {
        case .io: _ = readers.add {}
        case .data: data.loop.execute { latch.wait() }
        }
        await node.sees("it is stuck") { $0.condition.stuckThread == thread }
        #expect(node.service.threadStall == "\(thread.rawValue) is stuck")
        latch.isOpen.store(true, ordering: .relaxed)
        readers.removeAll()
        await node.sees("it runs") { $0.condition.stuckThread == nil }
        await data.stop()
        await node.stop()
    }
}
