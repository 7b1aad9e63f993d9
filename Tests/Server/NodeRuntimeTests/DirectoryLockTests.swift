import ClusterEngine
import DurableLog
import EmberCluster
import Foundation
import Logging
@testable import NodeRuntime
import NodeDriver
import RaftConsensus
import TestKit
import Testing

/// A data directory belongs to one process, whatever is done to its path meanwhile.
@Suite struct DirectoryLockTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private var isRefused: Bool {
        do throws(DataDirectoryError) {
            _ = try DataDirectory(directory("a"))
            return false
        } catch {
            return error.isInUse
        }
    }

    @Test func `removing the lock file lets nobody in`() throws {
        let holder = try DataDirectory(directory("a"))
        try directory.remove("a/lock")
        #expect(isRefused)
        holder.release()
        #expect(!isRefused)
    }

    @Test func `who locks the file alone keeps others out`() throws {
        _ = try DataDirectory(directory("a"))
        let file = open(directory("a/lock"), O_RDWR | O_CLOEXEC)
        #expect(flock(file, LOCK_EX | LOCK_NB) == 0)
        #expect(isRefused)
        close(file)
        let holder = try DataDirectory(directory("a"))
        let other = open(directory("a/lock"), O_RDWR | O_CLOEXEC)
        #expect(flock(other, LOCK_EX | LOCK_NB) != 0)
        close(other)
        holder.release()
    }

    @Test func `a node whose directory is moved stays in it, and out of the new one`() throws {
        let data = try DataDirectory(directory("a"))
        _ = try data.start()
        #expect(data.isInPlace)
        try FileManager.default.moveItem(atPath: directory("a"), toPath: directory("b"))
        #expect(!data.isInPlace)
        try FileManager.default.copyItem(atPath: directory("b"), toPath: directory("a"))
        #expect(!data.isInPlace)
        let before = try directory.names(in: "a")
        _ = try data.openLog(generation: 7)
        #expect(try directory.names(in: "a") == before)
        #expect(try directory.names(in: "b").contains("log-7"))
        try data.removeLogDirectory(generation: 7)
        #expect(try !directory.names(in: "b").contains("log-7"))
        let copy = try DataDirectory(directory("a"))
        #expect(copy.place != data.place && copy.place != .unknown)
    }

    @Test func `one that is about to be free is waited for`() async throws {
        let holder = try DataDirectory(directory("a"))
        async let next = DataDirectory.claim(directory("a"), log: quietLog)
        try await Task.sleep(for: .milliseconds(50))
        holder.release()
        #expect(try await next.place == holder.place)
        await #expect(throws: DataDirectoryError.self) {
            try await DataDirectory.claim(
                directory("a"), timeout: .milliseconds(150), log: quietLog)
        }
    }

    @Test func `the place of a process is kept until another is sure to be alone`() throws {
        let first = try DataDirectory(directory("a"))
        let stored = try first.start()
        #expect(stored.place == first.place)
        first.release()
        try FileManager.default.copyItem(atPath: directory("a"), toPath: directory("b"))
        let copy = try DataDirectory(directory("b"))
        for _ in 0..<2 { #expect(try copy.start().place == first.place) }
        #expect(try copy.start().boot.epoch == stored.boot.epoch + 3)
    }

    @Test func `the log of an identity that does not count is removed`() throws {
        let data = try DataDirectory(directory("a"))
        _ = try data.start()
        for generation in 1...2 as ClosedRange<UInt64> {
            _ = try data.openLog(generation: generation)
        }
        _ = try data.start()
        let logs = try directory.names(in: "a").filter { $0.hasPrefix("log-") }
        #expect(logs == ["log-1"])
    }

    @Test func `every damaged byte of the identity is noticed`() throws {
        let data = try DataDirectory(directory("a"))
        _ = try data.start()
        let whole = try directory.bytes(of: "a/identity")
        for position in whole.indices {
            var damaged = whole
            damaged[position] ^= 0x10
            try directory.write(damaged, to: "a/identity")
            #expect(throws: LogError.self, "byte \(position)") { try data.start() }
            try directory.write(Array(whole[..<position]), to: "a/identity")
            #expect(throws: LogError.self, "cut at \(position)") { try data.start() }
        }
    }
}
