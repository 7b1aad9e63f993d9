// Clients that wait for keys, with the product's waiters and its rules for their end (see
// "Blocked clients" in Keyspace/DESIGN.md).
//
// Nothing is popped for a client that has gone. The waiters of a key are served in the order in
// which they blocked. No client waits for a key that has elements.

import DataPath
import EmberCluster
import Keyspace
import ShardReplication

/// A blocking command at one process. Confined to the thread that runs the world.
final class SimWait {
    /// The waiter's callbacks use this state, on the world's thread only (hence unchecked).
    final class Connection: @unchecked Sendable {
        var isOpen = true
        /// The number of the wake-up among those of its process; nil while the client sleeps.
        var wakeNumber: Int?
    }

    /// Counts the waits and wake-ups of a process, on the world's thread only (hence unchecked).
    final class Counter: @unchecked Sendable {
        private var last = 0

        func next() -> Int {
            last += 1
            return last
        }
    }

    let number: Int
    let process: ProcessID
    let connection = Connection()
    let waiter: Waiter
    /// Of a waiter that a write has served, with the end of the stream behind that write.
    var served: (reply: [UInt8], written: HistoryPosition?)?

    init(at process: ProcessID, _ counter: Counter) {
        number = counter.next()
        self.process = process
        waiter = Waiter(
            isConnected: { [connection] in connection.isOpen },
            wake: { [connection] in connection.wakeNumber = counter.next() })
    }
}

/// The clients that sleep at one process.
struct SimBlockedClients {
    fileprivate var clients = BlockedClients<DataRequest>()
    /// The same clients, in the order in which they went to sleep.
    private(set) var requests: [DataRequest] = []
    fileprivate let counter = SimWait.Counter()

    fileprivate mutating func add(_ request: DataRequest, as wait: SimWait, _ gate: ServingGate) {
        requests.append(request)
        clients.add(request, id: UInt64(wait.number), in: request.slot, readsCopy: false, gate)
    }

    fileprivate mutating func remove(_ request: DataRequest, as wait: SimWait) {
        requests.removeAll { $0 === request }
        clients.remove(id: UInt64(wait.number))
    }
}

extension World {
    /// How often a thread looks at a blocked client, in nanoseconds.
    private static let blockedCheckInterval: Int64 = 20_000_000

    /// The waiter of a request, if its command may block.
    func waiter(of request: DataRequest, at node: SimNode, _ process: SimProcess) -> Waiter? {
        guard request.commands.count == 1, request.commands[0][0].first == UInt8(ascii: "B") else {
            return nil
        }
        if request.wait?.process != node.processID {
            request.wait = SimWait(at: node.processID, process.blocked.counter)
        }
        return request.wait?.waiter
    }

    /// The command has found nothing, for the first time or again.
    func block(_ request: DataRequest, at node: SimNode, _ process: SimProcess) {
        guard let wait = request.wait else { return }
        wait.connection.wakeNumber = nil
        process.blocked.add(request, as: wait, process.gate)
        schedule(.blockedCheck(request), for: node, at: time + Self.blockedCheckInterval)
    }

    /// Shows the checkers the commands that the last write has served.
    func noteServed(behind written: HistoryPosition?, at node: SimNode, _ process: SimProcess) {
        let woken = process.blocked.requests.filter { $0.wait?.connection.wakeNumber != nil }
        let number = { (request: DataRequest) in request.wait?.connection.wakeNumber ?? 0 }
        for request in woken.sorted(by: { number($0) < number($1) }) {
            guard let wait = request.wait, wait.served == nil,
                let reply = process.keyspace.suspend(wait.waiter)
            else { continue }
            wait.served = (reply, written)
            if !wait.connection.isOpen {
                fail(.popForGoneClient, "n\(node.index) pops for a client that has gone")
            }
            for other in process.blocked.requests
            where other.slot == request.slot && other.commands[0][1] == request.commands[0][1] {
                guard let earlier = other.wait, earlier.number < wait.number,
                    earlier.connection.wakeNumber == nil
                else { continue }
                fail(
                    .waitersOutOfOrder,
                    "n\(node.index) serves wait \(wait.number) before \(earlier.number)")
            }
            for checker in checkers {
                checker.executed(
                    request.commands, on: request.database, reply, since: time, by: node, in: self)
            }
        }
    }

    func checkBlocked(_ request: DataRequest, at node: SimNode) {
        guard let process = node.process, let wait = request.wait,
            process.blocked.requests.contains(where: { $0 === request })
        else { return }
        guard time >= process.busyUntil else {
            return schedule(.blockedCheck(request), for: node, at: process.busyUntil + 1_000)
        }
        refresh(node, process)
        let now = node.clock.wallMilliseconds(at: time)
        if let served = wait.served { return deliver(served, to: request, at: node, process) }
        guard wait.connection.isOpen else { return end(request, .closed, at: node, process) }
        if wait.connection.wakeNumber != nil
            || process.blocked.clients.displaced(by: process.gate).contains(where: {
                $0 === request
            })
        {
            _ = process.keyspace.suspend(wait.waiter)
            process.blocked.remove(request, as: wait)
            return receive(request, at: node)
        }
        if process.keyspace.contains(request.commands[0][1], in: request.slot, now: now) {
            fail(.waiterNotWoken, "a client of n\(node.index) waits for a key that has elements")
        }
        guard now < wait.waiter.request?.deadline ?? 0, !isWorkloadOver else {
            let timeout = DataReply.reply(
                Array("*-1\r\n".utf8), node: node.index, bootCount: node.bootCount, generation: nil)
            return end(request, timeout, at: node, process)
        }
        // The thread hears of a closed socket later than the partition can.
        if request.client.random.chance(120) { wait.connection.isOpen = false }
        schedule(.blockedCheck(request), for: node, at: time + Self.blockedCheckInterval)
    }

    private func deliver(
        _ served: (reply: [UInt8], written: HistoryPosition?), to request: DataRequest,
        at node: SimNode, _ process: SimProcess
    ) {
        let id = UInt64(request.wait?.number ?? 0)
        guard let lease = process.blocked.clients.replyLease(id: id, process.gate) else {
            return end(request, .closed, at: node, process)
        }
        let dependency = request.wait.map { process.keyspace.lastWrite(of: $0.waiter) } ?? 0
        releaseWaiter(of: request, at: node, process)
        let reply = DataReply.reply(
            served.reply, node: node.index, bootCount: node.bootCount, generation: nil)
        send(
            WrittenReply(request: request, reply: reply, lease: lease, written: served.written),
            behind: dependency, since: lease.primarySince, at: node, process)
    }

    private func end(
        _ request: DataRequest, _ reply: DataReply, at node: SimNode, _ process: SimProcess
    ) {
        releaseWaiter(of: request, at: node, process)
        answer(request, reply)
    }

    /// Does nothing for a request that has no waiter at this process.
    func releaseWaiter(of request: DataRequest, at node: SimNode, _ process: SimProcess) {
        guard let wait = request.wait.take(), wait.process == node.processID else { return }
        process.keyspace.release(wait.waiter)
        process.blocked.remove(request, as: wait)
    }
}
