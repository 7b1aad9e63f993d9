import Glibc
import HostSystem

/// What the kernel measures about this process.
enum ProcessMetrics {
    static var processID: Int32 { getpid() }

    /// The kernel, its release and the machine, such as `Linux 6.1.0 x86_64`.
    static let system: String = {
        var names = utsname()
        uname(&names)
        func text(_ field: some Any) -> String {
            withUnsafeBytes(of: field) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
        }
        return "\(text(names.sysname)) \(text(names.release)) \(text(names.machine))"
    }()

    /// The path of the program; empty when `/proc` cannot be read.
    static let executable: String = {
        guard let path = realpath("/proc/self/exe", nil) else { return "" }
        defer { free(path) }
        return String(cString: path)
    }()

    /// The memory of the machine in bytes, whatever a container may use of it.
    static var systemBytes: Int { KernelSize.byteCount(pages: sysconf(Int32(_SC_PHYS_PAGES))) }

    /// Resident memory in bytes; 0 when `/proc` cannot be read.
    static var residentBytes: Int {
        let fields = (try? TextFile.read("/proc/self/statm"))?.split(separator: " ") ?? []
        guard fields.count > 1 else { return 0 }
        return KernelSize.byteCount(pages: Int(fields[1]) ?? 0)
    }

    /// Whose processor time is meant, with the numbers of `getrusage`.
    enum Consumer: Int32 {
        /// Those that have ended.
        case children = -1
        case process = 0
        case callingThread = 1
    }

    /// Processor time used since the start, in microseconds.
    static func cpuMicroseconds(of consumer: Consumer) -> (user: Int, system: Int) {
        var usage = rusage()
        getrusage(__rusage_who_t(consumer.rawValue), &usage)
        return (microseconds(usage.ru_utime), microseconds(usage.ru_stime))
    }

    private static func microseconds(_ time: timeval) -> Int {
        Int(time.tv_sec) * 1_000_000 + Int(time.tv_usec)
    }
}
