import Glibc

/// The pages of the program and its libraries that this process has mapped.
package enum ProgramText {
    /// Gives back all of them. Those that are used again come from the page cache, in microseconds.
    ///
    /// Two thirds of an idle node's resident memory are text that only its start has needed. The
    /// kernel can use that memory for something else as soon as no process maps it.
    package static func release() {
        guard let file = fopen("/proc/self/maps", "re") else { return }
        var line: UnsafeMutablePointer<CChar>?
        var capacity = 0
        defer {
            free(line)
            fclose(file)
        }
        var ranges: [Range<UInt>] = []
        while getline(&line, &capacity, file) > 0, let line {
            if let range = textRange(String(cString: line)) { ranges.append(range) }
        }
        for range in ranges {
            madvise(
                UnsafeMutableRawPointer(bitPattern: range.lowerBound), range.count, MADV_DONTNEED)
        }
    }

    /// The addresses in a line of `/proc/PID/maps`; nil if it is not about executable pages of a
    /// file. Only those are never written to, so that the file has all that they hold.
    static func textRange(_ line: String) -> Range<UInt>? {
        // 55d0c0a00000-55d0c0c00000 r-xp 00200000 fe:01 1234    /usr/bin/ember-node
        let words = line.split(separator: " ", maxSplits: 5)
        guard words.count == 6, words[1] == "r-xp", words[4] != "0" else { return nil }
        let ends = words[0].split(separator: "-").compactMap { UInt($0, radix: 16) }
        return ends.count == 2 && ends[0] < ends[1] ? ends[0]..<ends[1] : nil
    }
}
