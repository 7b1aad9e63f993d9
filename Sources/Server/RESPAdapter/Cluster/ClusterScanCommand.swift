// `CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]`, as in Valkey 9.1.
// Clients route the cursor like a key. `KeyScan` has the rules that keep it right.

import ClusterEngine
import DataPath
import EmberCluster
import Keyspace
import RESPCodec

enum ClusterScanCommand {
    /// `COUNT` is a hint. These limits keep one call to a few milliseconds of its I/O thread.
    private static let countLimit = 20_000
    private static let byteLimit = 4 << 20

    static func scan(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let options = try Options(request)
        let cursor = try cursor(of: request, in: options.slot)
        // An empty scan would pass for that of a cluster without keys.
        guard !request.ownFacts.refusesKeys else {
            throw .line("CLUSTERDOWN The cluster is down")
        }
        var scan = KeyScan(
            KeyFilter(pattern: options.pattern, type: options.type), from: cursor,
            only: options.slot,
            budget: KeyScan.Budget(visits: min(options.count, countLimit), bytes: byteLimit),
            now: client.wallMilliseconds)
        let mark = reply.count
        var count = 0
        // Any node answers the first call. It returns only the cursor of the first slot.
        if let cursor {
            let stop = client.gate.scan(&scan, in: client.keyspace) { key in
                reply.bulk(key.name)
                count += 1
            }
            if client.gate.mayRead { client.dependOnKeys() }
            reply.dependOnAllWrites()
            // After any progress, the next call meets the blocker.
            guard scan.cursor != cursor, stop != .patternTooSlow else {
                reply.truncate(to: mark)
                return refuse(cursor.slot, stop, client, into: &reply)
            }
        }
        let end = reply.count
        reply.array(2)
        reply.bulk(text: scan.cursor?.text ?? "0")
        reply.array(count)
        reply.bringForward(from: end, to: mark)
    }

    /// Nil for `0`.
    private static func cursor(
        of request: Request, in slot: HashSlot?
    ) throws(CommandError) -> ScanCursor? {
        if request.has("0", at: 1) { return nil }
        guard let cursor = ScanCursor(text: request.frame[1]) else {
            throw .line("ERR Invalid cursor")
        }
        guard slot == nil || slot == cursor.slot else {
            throw .line("ERR Cursor slot mismatch with SLOT argument")
        }
        return cursor
    }

    private static func refuse(
        _ slot: HashSlot, _ stop: ScanStop, _ client: Client, into reply: inout ReplyWriter
    ) {
        switch stop {
        case .elsewhere:
            guard case .refuse(let refusal) = client.gate.admit(.init(.slot(slot))) else {
                return reply.refuse(client.gate.refusal(of: slot))
            }
            reply.refuse(refusal)
        case .atTarget: client.gate.redirectToTarget(of: slot, into: &reply)
        case .wait where !client.isInExec: client.wait(for: .service)
        case .wait, .stalled:
            reply.error(
                """
                TRYAGAIN The slot is being migrated, so its keys are split between two nodes; \
                retry when the migration has finished
                """)
        case .patternTooSlow: GlobMatcher.refuse(into: &reply)
        case .pageFull, .end: preconditionFailure("a scan stops at \(stop) without progress")
        }
    }

    private struct Options {
        var pattern: [UInt8]?
        var type: ValueType?
        var slot: HashSlot?
        var count = 10

        init(_ request: Request) throws(CommandError) {
            for position in stride(from: 2, to: request.count, by: 2) {
                let value = position + 1
                guard value < request.count else { throw .syntax }
                if request.has("match", at: position) {
                    pattern = Array(request.frame[value])
                } else if request.has("count", at: position) {
                    count = try request.integer(at: value)
                    guard count >= 1 else { throw .syntax }
                } else if request.has("type", at: position) {
                    type = ValueType(named: request.frame[value])
                    guard type != nil else {
                        throw .line("ERR unknown type name '\(request.text(at: value))'")
                    }
                } else if request.has("slot", at: position) {
                    guard slot == nil else {
                        throw .line("ERR SLOT option can only be specified once")
                    }
                    slot = try request.slot(at: value)
                } else {
                    throw .syntax
                }
            }
        }
    }
}
