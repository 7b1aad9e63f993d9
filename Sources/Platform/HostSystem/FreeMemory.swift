/// The memory that this process could still take, as the kernel estimates it.
package enum FreeMemory {
    /// The machine's available bytes, or fewer if a control group of the process has a limit. Files
    /// in the cache count as free. It is 0 if the kernel does not say.
    package static func byteCount(below root: String = "") -> Int {
        let kibibytes = number(after: "MemAvailable:", in: root + "/proc/meminfo") ?? 0
        var free = KernelSize.byteCount(kibibytes, of: 1_024)
        for line in lines(of: root + "/proc/self/cgroup") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, fields[1].isEmpty || fields[1] == "memory" else { continue }
            let names = fields[2].split(separator: "/")
            let isUnified = fields[1].isEmpty
            // A container sees its own group at the top, and the limit of each parent holds too.
            for depth in 0...names.count {
                let top = root + (isUnified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory")
                let group = names.prefix(depth).reduce(top) { "\($0)/\($1)" }
                free = min(free, room(in: group, isUnified: isUnified) ?? free)
            }
        }
        return max(0, free)
    }

    /// Nil without a limit.
    private static func room(in group: String, isUnified: Bool) -> Int? {
        let files = isUnified ? ("max", "current") : ("limit_in_bytes", "usage_in_bytes")
        guard let limit = lines(of: "\(group)/memory.\(files.0)").first.flatMap(number),
            let used = lines(of: "\(group)/memory.\(files.1)").first.flatMap(number)
        else { return nil }
        let cached = ["active_file", "inactive_file"].compactMap {
            number(after: isUnified ? $0 : "total_" + $0, in: "\(group)/memory.stat")
        }
        return limit - max(0, used - cached.reduce(0, +))
    }

    private static func number(after name: String, in path: String) -> Int? {
        let words = lines(of: path).map { $0.split(separator: " ") }
        return words.first { $0.count > 1 && $0[0] == name }.flatMap { number($0[1]) }
    }

    /// Nil for a word such as `max`. Without a limit, version 1 of control groups has 2^63 - 4096.
    private static func number(_ word: Substring) -> Int? {
        UInt64(word).map { KernelSize.byteCount($0) }
    }

    private static func lines(of path: String) -> [Substring] {
        (try? TextFile.read(path)).map(TextFile.lines) ?? []
    }
}
