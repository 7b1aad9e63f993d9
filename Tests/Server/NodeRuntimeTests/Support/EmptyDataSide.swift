import ClusterEngine
import EmberCluster
import HostSystem
import NodeDriver
import Synchronization
import WireCodec

@testable import NodeRuntime

/// A data side without keys. It remembers its assignments.
final class EmptyDataSide: DataSide {
    private struct State {
        var control: DataControl?
        var assignments: [MemberAssignment] = []
        /// Barriers that it has not passed; nil while it passes them at once.
        var barriers: [Int]?
    }

    private let state: Mutex<State>

    /// - Parameter isReady: If false, it passes no barrier before ``becomeReady()``.
    init(isReady: Bool = true) { state = Mutex(State(barriers: isReady ? nil : [])) }

    var assignments: [MemberAssignment] { state.withLock { $0.assignments } }

    func becomeReady() {
        for number in state.withLock({ $0.barriers.take() }) ?? [] { send(.barrier(number)) }
    }

    func start(as node: NodeID, boot: Boot, control: DataControl) {
        state.withLock { $0.control = control }
    }

    func send(_ task: DataTask) {
        state.withLock { state in
            switch task {
            case .follow(let assignment, _): state.assignments.append(assignment)
            case .pause(let pause): state.control?.report(.paused(pause.id, .empty))
            case .barrier(let number) where state.barriers != nil: state.barriers?.append(number)
            case .barrier(let number): state.control?.report(.barrier(number))
            default: break
            }
        }
    }

    func whenLoaded(_ answer: @escaping @Sendable () -> Void) { answer() }
    func probe(_ answer: @escaping @Sendable () -> Void) { answer() }
    func accept(_ stream: InboundDataStream) { closeSocket(stream.socket) }
    var writingSince: Instant? { nil }
    var diskActivity: KeyDiskActivity { KeyDiskActivity() }
    var foundKeys: FoundKeys? { FoundKeys() }
}
