// The way from the archive's tasks to the data thread and the append-only log of a simulated
// process.

import ClusterService
import EmberCluster
import NodeDriver

/// The calls that a data thread has not answered. The end of its process answers them, also in the
/// middle of a step. The driver may go on with that step, and its answers are dropped then.
struct SimArchiveCalls {
    private var lastNumber = 0
    private var open: [(number: Int, task: ArchiveTask)] = []

    fileprivate mutating func add(_ task: ArchiveTask) -> Int {
        lastNumber += 1
        open.append((lastNumber, task))
        return lastNumber
    }

    /// - Returns: False if the call has its answer already.
    fileprivate mutating func remove(_ number: Int) -> Bool {
        open.firstIndex { $0.number == number }.map { open.remove(at: $0) } != nil
    }

    mutating func removeAll() -> [ArchiveTask] { exchange(&open, with: []).map(\.task) }
}

extension World {
    /// The time that the archiver's thread needs for one read of the append-only log.
    private static let streamReadTime: Int64 = 50_000

    /// It answers as a node that is no primary once the process has ended.
    func primaryStream(of process: SimProcess, on node: SimNode) -> DriverStream {
        let id = process.dataThread.id
        let index = node.index
        let reader: DriverStream.AppendOnlyLogReader = {
            [unowned self] history, offset, byteLimit in
            await sleep(Self.streamReadTime, in: id)
            return self.process(id)?.keyDisk?
                .readStream(of: history, from: offset, byteLimit: byteLimit)
        }
        return DriverStream(appendOnlyLog: process.keyDisk == nil ? nil : reader) {
            [unowned self] task in
            guard let process = self.process(id) else { return task.dismiss() }
            let number = process.dataThread.archiveCalls.add(task)
            let call = task.answering { [unowned self] in
                self.process(id)?.dataThread.archiveCalls.remove(number) == true
            }
            hand(.task(.archive(call)), to: process, of: nodes[index])
        }
    }
}

extension ArchiveTask {
    /// The same task, whose answer is dropped unless `isOpen` says so.
    fileprivate func answering(if isOpen: @escaping @Sendable () -> Bool) -> ArchiveTask {
        func guarded<Value>(_ reply: @escaping Reply<Value>) -> Reply<Value> {
            { if isOpen() { reply($0) } }
        }
        return switch self {
        case .history(let reply): .history(guarded(reply))
        case .status(let history, let reply): .status(comparedWith: history, guarded(reply))
        case .pauseWrites(let token, let duration, let reply):
            .pauseWrites(token, duration, guarded(reply))
        case .markPoint(let token, let reply): .markPoint(token, guarded(reply))
        case .secure(let history, let reply): .secure(history, guarded(reply))
        case .write(let keys, let rules, let history, let reply):
            .write(keys, rules, history, guarded(reply))
        }
    }
}
