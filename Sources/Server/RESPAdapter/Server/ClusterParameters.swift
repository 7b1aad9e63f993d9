import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Synchronization

/// Applies ``ClusterSettings/parameters`` to this node, through the rows of ``ConfigParameter``.
///
/// A value of the cluster replaces that of the node's options. `CONFIG SET` replaces both, until
/// the node restarts or the cluster's value changes.
final class ClusterParameters: Sendable {
    private struct State {
        /// The cluster's values at the last change.
        var shared: [String: String] = [:]
        /// For each of them, the value that the node had before.
        var own: [String: String] = [:]
    }

    /// Held while any parameter changes.
    private let state = Mutex(State())

    /// See ``PublishedState/ParameterParser``.
    @Sendable static func parse(
        name: String, value: String?
    ) throws(ClusterError) -> (name: String, value: String?) {
        let pointer = "/parameters"
        let found = Array(name.utf8).withUnsafeBytes { ConfigParameter.named($0) }
        guard let found, case .variable(let parse, _) = found.kind else {
            let names = ConfigParameter.all.compactMap { row -> String? in
                guard case .variable = row.kind else { return nil }
                return "\(row.names[0])"
            }
            let advice =
                names.closest(to: name).map { "did you mean '\($0)'?" }
                ?? "valid parameters are \(names.joined(separator: ", "))"
            throw .invalidArgument(
                pointer: pointer,
                message:
                    "contains the unsupported parameter '\(name.prefix(64))'; \(advice)")
        }
        let canonical = "\(found.names[0])"
        guard let value else { return (canonical, nil) }
        do throws(ParameterError) {
            let parsed = try parse(value)
            // No node would ever show such a value, so all would differ from the cluster.
            if canonical == "client-output-buffer-limit",
                !parsed.split(separator: " ").contains(where: { $0 == "pubsub" })
            {
                throw ParameterError(
                    "must include limits for the client class pubsub, as in 'pubsub 32mb 8mb 60'")
            }
            return (canonical, parsed)
        } catch {
            throw .invalidArgument(pointer: "\(pointer)/\(canonical)", message: error.explanation)
        }
    }

    /// Applies the values that the latest routing has changed. No partition may be held.
    @inline(never)
    func follow(_ server: ServerContext) {
        state.withLock { state in
            let shared = server.serving.routing.parameters
            guard shared != state.shared else { return }
            var changes: [(rank: Int, apply: () -> Void)] = []
            for row in ConfigParameter.all {
                let name = "\(row.names[0])"
                guard case .variable(let parse, let set) = row.kind,
                    shared[name] != state.shared[name]
                else { continue }
                let own = state.own[name] ?? row.wanted?(server) ?? row.value(server)
                state.own[name] = shared[name] == nil ? nil : own
                // A later release may have proposed a value that this one does not know.
                let value = shared[name].flatMap { try? parse($0) } ?? own
                changes.append((row.rank(of: value, on: server), { set(server, value) }))
            }
            for change in changes.sorted(by: { $0.rank < $1.rank }) { change.apply() }
            state.shared = shared
            Self.reportDifferences(from: shared, of: server)
        }
    }

    /// The value that this node would go back to; nil if the cluster has not replaced it.
    func ownValue(of name: String) -> String? { state.withLock { $0.own[name] } }

    /// Runs the changes of one `CONFIG SET`.
    func change(_ server: ServerContext, by body: () -> Void) {
        state.withLock { state in
            body()
            if !state.shared.isEmpty { Self.reportDifferences(from: state.shared, of: server) }
        }
    }

    private static func reportDifferences(from shared: [String: String], of server: ServerContext) {
        let differences = shared.sorted { $0.key < $1.key }.compactMap { name, value -> String? in
            let row = Array(name.utf8).withUnsafeBytes { ConfigParameter.named($0) }
            let own = row?.value(server) ?? "unknown"
            // An earlier release may have logged a value that has another form here.
            if case .variable(let parse, _)? = row?.kind, (try? parse(value)) == own { return nil }
            guard own != value else { return nil }
            let reason = row?.blocker(server, value).map { ", because \($0)" } ?? ""
            return "\(name) is '\(own)' on this node but '\(value)' cluster-wide\(reason)"
        }
        let message = differences.joined(separator: "; ")
        server.published.report(
            HostCondition(
                .parameters, isWell: differences.isEmpty,
                differences.isEmpty
                    ? "this node's parameters match the cluster-wide values" : message))
    }
}

extension ConfigParameter {
    /// Orders the changes of one request. A higher `maxmemory` comes before a new policy, and a
    /// lower one after it. So nothing is evicted in between that both settings would keep.
    func rank(of newValue: String, on server: ServerContext) -> Int {
        guard "\(names[0])" == "maxmemory" else { return 0 }
        let old = Int(value(server)) ?? 0
        let new = Int(newValue) ?? 0
        return new != 0 && (old == 0 || new < old) ? 1 : -1
    }
}
