import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import KeyImport
import Logging
import NIOCore
import RDBFormat

/// Carries out the actions of a ``CopyControl``, on one thread.
final class CopyLoop {
    private let run: CopyRun
    private let control: CopyControl
    private let loop: any EventLoop
    /// Is fulfilled when the job has ended, and no call uses the thread any more.
    private let done: EventLoopPromise<Void>
    private var connections: [ImportLink: ImportConnection] = [:]
    private var file: (link: ImportLink, reader: ImportFile)?
    private var timer: RepeatedTask?
    private var waiting: [CopyAction] = []
    private var isCarryingOut = false
    private var openCallCount = 0
    private var hasExited = false

    private static let tick = TimeAmount.milliseconds(50)

    private init(_ run: CopyRun, done: EventLoopPromise<Void>) {
        self.run = run
        self.done = done
        loop = run.loop
        let service = run.service
        control = CopyControl(
            of: run.job, run.credentials.source, in: service.view.state, at: .now,
            routes: service.importRoutes)
    }

    /// Returns when the job has ended.
    static func run(_ run: CopyRun) async {
        let done = run.loop.makePromise(of: Void.self)
        run.loop.execute { CopyLoop(run, done: done).start() }
        try? await done.futureResult.get()
    }

    /// The timer keeps this object alive until the control exits.
    private func start() {
        let bound = NIOLoopBound(self, eventLoop: loop)
        timer = loop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.tick) { _ in
            let this = bound.value
            this.carryOut(this.control.tick(in: this.run.service.view.state, at: .now))
        }
    }

    private func pass(_ event: (ImportSession, ImportTime) -> [ImportAction]) {
        let now = ImportTime.now
        carryOut(control.take(at: now) { event($0, now) })
    }

    /// A connection may report something while it is being written to. The actions that follow from
    /// that wait behind those that are under way.
    private func carryOut(_ actions: [CopyAction]) {
        waiting += actions
        guard !isCarryingOut else { return }
        isCarryingOut = true
        var next = 0
        while next < waiting.count {
            carryOut(waiting[next])
            next += 1
        }
        waiting = []
        isCarryingOut = false
        run.window.show(control.progress)
        if hasExited, openCallCount == 0 { done.succeed() }
    }

    private func carryOut(_ action: CopyAction) {
        switch action {
        case .link(.open(let link, let address)): open(link, address)
        case .link(.openFile(let link)): read(link)
        case .link(.send(let link, let bytes)): connections[link]?.send(bytes)
        case .link(.close(let link)):
            let connection = connections.removeValue(forKey: link)
            // The target of an export may have other clients by the time that late keys arrive.
            if link.leadsToTarget, run.job.exportRequest != nil { connection?.discardOnClose() }
            connection?.close()
            if file?.link == link { file.take()?.reader.close() }
        case .link(.read(let link, let isReading)):
            connections[link]?.read(isReading)
            file?.reader.read(isReading)
        case .link(.end): break
        case .call(let call): make(call)
        case .restart(let reason):
            run.log.notice("import restarting", metadata: ["reason": "\(reason)"])
            run.upload?.rewind()
        case .abandonCutover(let reason):
            run.log.warning("cutover failed", metadata: ["reason": "\(reason)"])
        case .halt(let reason):
            run.log.warning("export halted", metadata: ["reason": "\(reason)"])
        case .exit:
            hasExited = true
            timer.take()?.cancel()
        }
    }

    private func make(_ call: CopyCall) {
        openCallCount += 1
        let bound = NIOLoopBound(self, eventLoop: loop)
        Task { [run] in
            let answer = await run.answer(call)
            run.loop.execute { bound.value.take(answer) }
        }
    }

    private func take(_ answer: CopyAnswer) {
        openCallCount -= 1
        carryOut(control.take(answer, in: run.service.view.state, at: .now))
    }

    private func open(_ link: ImportLink, _ address: ImportAddress) {
        let isForeign = link.leadsToTarget == (run.job.exportRequest != nil)
        let tls = isForeign ? run.security.toForeign(address) : run.security.toTarget(address)
        connections[link] = ImportConnection.open(address, tls: tls, on: loop) {
            [unowned self] event in
            switch event {
            case .opened: pass { $0.opened(link, at: $1) }
            case .received(let bytes): pass { $0.received(bytes, on: link, at: $1) }
            case .closed(let reason):
                connections[link] = nil
                pass { $0.closed(link, reason, at: $1) }
            }
        }
    }

    private func read(_ link: ImportLink) {
        guard let source = run.pieces else { preconditionFailure("an import without a file") }
        let reader = ImportFile(source, on: loop) { [unowned self] piece in
            switch piece {
            case .success(let bytes): pass { $0.received(bytes, on: link, at: $1) }
            case .failure(let error): pass { $0.closed(link, "\(error)", at: $1) }
            }
        }
        file = (link, reader)
        reader.readPiece()
    }
}

extension ImportTime {
    fileprivate static var now: ImportTime {
        ImportTime(NodeClock.now(), unixMilliseconds: NodeClock.wallMilliseconds())
    }
}
