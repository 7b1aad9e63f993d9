import Foundation
import HostSystem
import TestKit
import Testing

@Suite struct FreeMemoryTests {
    @Test func `the tightest limit counts, and cached files are free`() async throws {
        try await withFolder { root in
            func write(_ text: String, to name: String) throws {
                let file = URL(filePath: root + name)
                try FileManager.default.createDirectory(
                    at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
                try text.write(to: file, atomically: false, encoding: .utf8)
            }
            #expect(FreeMemory.byteCount(below: root) == 0)
            try write("MemFree:  1 kB\nMemAvailable:   100 kB\n", to: "/proc/meminfo")
            try write("0::/a/b\n", to: "/proc/self/cgroup")
            try write("max\n", to: "/sys/fs/cgroup/a/b/memory.max")
            #expect(FreeMemory.byteCount(below: root) == 102_400)
            try write("9000\n", to: "/sys/fs/cgroup/a/memory.max")
            try write("5000\n", to: "/sys/fs/cgroup/a/memory.current")
            try write("inactive_file 700\nactive_file 30\n", to: "/sys/fs/cgroup/a/memory.stat")
            #expect(FreeMemory.byteCount(below: root) == 4_730)

            // Emulations of these files report counters that have wrapped around.
            try write("MemAvailable: \(UInt64.max / 1_024) kB\n", to: "/proc/meminfo")
            try write(
                "active_file \(Int.max)\ninactive_file 9\n", to: "/sys/fs/cgroup/a/memory.stat")
            #expect(FreeMemory.byteCount(below: root) == 9_000)
            try write("4:memory:/\n", to: "/proc/self/cgroup")
            try write("\(Int.max - 4_095)\n", to: "/sys/fs/cgroup/memory/memory.limit_in_bytes")
            try write("5\n", to: "/sys/fs/cgroup/memory/memory.usage_in_bytes")
            #expect(FreeMemory.byteCount(below: root) == KernelSize.byteLimit - 5)
        }
    }
}
