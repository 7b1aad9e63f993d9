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
        }
    }
}
