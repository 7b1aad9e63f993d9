/// Work that must happen only if the present script or transaction keeps its writes, such as the
/// audit record of a flush.
///
/// Owner: one I/O thread.
package final class CommitActions {
    private var actions: [() -> Void] = []

    package init() {}

    var count: Int { actions.count }

    package func add(_ action: @escaping () -> Void) { actions.append(action) }

    /// Forgets all but the first `count` actions, because the writes after those were undone.
    func discard(keeping count: Int = 0) { actions.removeLast(actions.count - count) }

    func run() {
        guard !actions.isEmpty else { return }
        let due = actions
        actions = []
        for action in due { action() }
    }
}
