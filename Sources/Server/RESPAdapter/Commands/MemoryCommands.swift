import ClusterService
import Keyspace
import RESPCodec
import Synchronization

/// The memory of a node at one moment, in bytes.
struct MemoryReport {
    let store: KeyspaceMemory
    let peak: Int
    let resident: Int
    let allocator: AllocatorUsage
    let defragmenter: Defragmenter
    let backlog: Int
    let clients: Int
    /// Nil without one.
    let limit: Int?
    let policy: EvictionPolicy
    let settings: RESPServerSettings

    init(_ server: ServerContext) {
        store = server.keyspace.memory()
        peak = server.statistics.peakBytes(including: store.used)
        let process = server.processMemory()
        resident = process.resident
        allocator = process.allocator
        defragmenter = server.defragmenter
        backlog = server.service.replicas.status?.backlogByteCount ?? 0
        clients = server.memory.heldBytes.load(ordering: .relaxed)
        limit = server.keyspace.memoryLimit
        policy = server.keyspace.eviction.policy
        settings = server.settings
    }

    var fragmentationRatio: Double { Double(resident) / Double(store.used) }

    /// The section of `INFO`.
    func write(to info: inout InfoText) {
        info.section("Memory")
        info.field("used_memory", store.used)
        info.field("used_memory_human", humanBytes: store.used)
        info.field("used_memory_rss", resident)
        info.field("used_memory_rss_human", humanBytes: resident)
        info.field("used_memory_peak", peak)
        info.field("used_memory_peak_human", humanBytes: peak)
        let share = decimalText(100 * Double(store.used) / Double(peak))
        info.field("used_memory_peak_perc", text: "\(share)%")
        info.field("used_memory_overhead", store.overhead)
        info.field("used_memory_startup", store.tables)
        info.field("used_memory_dataset", store.dataset)
        writeAllocator(to: &info)
        info.field("total_system_memory", ProcessMetrics.systemBytes)
        info.field("total_system_memory_human", humanBytes: ProcessMetrics.systemBytes)
        info.field("mem_allocator", "jemalloc")
        info.field("mem_fragmentation_ratio", text: decimalText(fragmentationRatio))
        info.field("mem_fragmentation_bytes", resident - store.used)
        info.field("mem_not_counted_for_evict", backlog + clients)
        info.field("mem_replication_backlog", backlog)
        info.field("mem_clients_normal", clients)
        info.field("maxmemory_clients", settings.totalHeldInputLimit)
        info.field("maxmemory", limit ?? 0)
        info.field("maxmemory_human", humanBytes: limit ?? 0)
        info.field("maxmemory_policy", text: policy.rawValue)
        info.field(
            "lazyfree_pending_objects", LockedPartitions.pendingKeyCount.load(ordering: .relaxed))
    }

    private func writeAllocator(to info: inout InfoText) {
        let allocated = max(1, allocator.allocated)
        let active = max(1, allocator.active)
        info.field("allocator_allocated", allocated)
        info.field("allocator_active", active)
        info.field("allocator_resident", allocator.resident)
        info.field("allocator_frag_ratio", text: decimalText(Double(active) / Double(allocated)))
        info.field("allocator_frag_bytes", allocator.fragmented)
        info.field(
            "allocator_rss_ratio", text: decimalText(Double(allocator.resident) / Double(active)))
        info.field("allocator_rss_bytes", allocator.resident - active)
        info.field("active_defrag_running", defragmenter.isRunning.load(ordering: .relaxed) ? 1 : 0)
        info.field("active_defrag_hits", defragmenter.movedCount.load(ordering: .relaxed))
        info.field("active_defrag_misses", defragmenter.keptCount.load(ordering: .relaxed))
    }
}

/// The subcommands of `MEMORY` and `OBJECT` that name no key.
enum MemoryCommands {
    /// Memory that the doctor does not speak of: the program, its threads and their buffers.
    private static let slack = 64 << 20

    static func stats(_ request: Request, into reply: inout ReplyWriter) {
        let report = MemoryReport(request.server)
        let store = report.store
        let keyCount = request.server.keyspace.storedKeyCount()
        let grown = store.used - store.tables
        reply.map(14)
        reply.field("peak.allocated", report.peak)
        reply.field("total.allocated", store.used)
        reply.field("startup.allocated", store.tables)
        reply.field("replication.backlog", report.backlog)
        reply.field("clients.normal", report.clients)
        reply.bulk("db.0")
        reply.map(2)
        reply.field("overhead.hashtable.main", store.headers)
        reply.field("overhead.hashtable.expires", store.expiries)
        reply.field("overhead.total", store.overhead)
        reply.field("keys.count", keyCount)
        reply.field("keys.bytes-per-key", keyCount == 0 ? 0 : grown / keyCount)
        reply.field("dataset.bytes", store.dataset)
        reply.bulk("dataset.percentage")
        reply.double(100 * Double(store.dataset) / Double(max(grown, 1)))
        reply.bulk("peak.percentage")
        reply.double(100 * Double(store.used) / Double(report.peak))
        reply.bulk("fragmentation")
        reply.double(report.fragmentationRatio)
        reply.field("fragmentation.bytes", report.resident - store.used)
    }

    static func allocator(_: Request, into reply: inout ReplyWriter) {
        reply.verbatim(AllocatorUsage.report)
    }

    static func purge(_ request: Request, into reply: inout ReplyWriter) {
        request.server.defragmenter.isPurgeRequested.store(true, ordering: .relaxed)
        reply.ok()
    }

    static func doctor(_ request: Request, into reply: inout ReplyWriter) {
        let report = MemoryReport(request.server)
        let used = report.store.used
        let settings = report.settings
        var findings: [String] = []
        if let limit = report.limit, used > limit / 10 * 9, !request.server.keyspace.isCache {
            findings.append(
                """
                Keys use \(used) of the \(limit) bytes that --max-memory allows, and no keys are \
                being evicted. Raise the limit, delete keys, or move slots to another shard.
                """)
        }
        let known = used + report.backlog + report.clients
        let allocator = report.allocator
        if allocator.fragmented > allocator.allocated / 4 + slack {
            let isEnabled = report.defragmenter.isEnabled.load(ordering: .relaxed)
            findings.append(
                "\(allocator.fragmented) bytes are lost to fragmentation. "
                    + (isEnabled
                        ? """
                        Active defragmentation is on, but it only compacts keys and values. \
                        Restart the node to reclaim the rest.
                        """
                        : "Run CONFIG SET activedefrag yes to reclaim memory."))
        }
        if allocator.allocated > known / 2 * 3 + slack {
            findings.append(
                """
                The process uses \(allocator.allocated) bytes, but keys, the replication backlog \
                and clients account for only \(known). The rest may be used by scripts, slots \
                being copied, large requests, or deleted values that are still being freed.
                """)
        }
        if report.clients > settings.totalHeldInputLimit / 2 {
            findings.append(
                """
                Client buffers use \(report.clients) bytes, more than half of \
                --max-memory-clients. Some clients are not reading their replies.
                """)
        }
        if findings.isEmpty { findings = ["No memory problems were found on this node."] }
        reply.verbatim(findings.joined(separator: "\n\n") + "\n")
    }
}

let memoryHelp = [
    "DOCTOR", "    Reports memory problems and gives advice.",
    "MALLOC-STATS", "    Shows the statistics of the memory allocator.",
    "PURGE", "    Releases unused memory to the operating system.",
    "STATS", "    Shows a breakdown of memory usage.",
    "USAGE key [SAMPLES count]", "    Returns the memory used by the key and its value, in bytes.",
]

let objectHelp = [
    "ENCODING <key>", "    Returns the encoding of the value, by its Redis name.",
    "FREQ <key>", "    Returns the key's logarithmic access counter. Requires an LFU policy.",
    "IDLETIME <key>", "    Returns the seconds since the key was last accessed.",
    "REFCOUNT <key>", "    Always returns 1, because keys never share values.",
]
