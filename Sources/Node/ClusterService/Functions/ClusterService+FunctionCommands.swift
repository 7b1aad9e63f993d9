// The subcommands of `FUNCTION` that change libraries. They need an admin, because a function runs
// with the rights of whoever calls it.
//
// In Redis, each primary has its own libraries, so clients send a change to all primaries. Here,
// the first node makes the change for the whole cluster, and each other node replies with success
// the first time that it gets the same change. A second `FUNCTION LOAD` or `FUNCTION DELETE` at the
// same node fails, as it does in Redis.

import ClusterEngine
package import EmberCluster
import Synchronization

/// Remembers the library changes for which this node has already replied with success to a
/// `FUNCTION` command. Clients send each change to every primary, so a node accepts it once, and
/// refuses a second copy as Redis does.
///
/// The changes are forgotten at a restart, which only lets one more repeated command succeed. Any
/// thread may use this class.
final class AnsweredChanges: Sendable {
    /// For each library, the revision of its load or its deletion.
    private let revisions = Mutex<[String: Revision]>([:])

    /// Whether this node has already replied with success to a command for the library's latest
    /// change.
    func includes(_ name: String, in table: FunctionTable) -> Bool {
        revisions.withLock { $0[name] } == table.revision(of: name)
    }

    func add(_ names: [String], in table: FunctionTable) {
        revisions.withLock { revisions in
            revisions = revisions.filter { table.revision(of: $0.key) != nil }
            for name in names { revisions[name] = table.revision(of: name) }
        }
    }
}

extension FunctionTable {
    fileprivate func revision(of name: String) -> Revision? {
        libraries[name]?.revision ?? deletions[name]?.revision
    }
}

extension ClusterService {
    /// Loads libraries into the whole cluster, for `FUNCTION LOAD` and `FUNCTION RESTORE`.
    ///
    /// - Returns: The names of the libraries.
    package func loadFunctions(
        _ sources: [[UInt8]], _ policy: FunctionChange.Policy
    ) async throws(ClusterError) -> [String] {
        try authorize(.admin)
        let table = try await stableState().functions
        let libraries = try await compile(sources, policy, for: table)
        let names = libraries.map(\.name)
        for name in names where policy == .append && table.libraries[name] != nil {
            guard isFirstRepeat(of: name, in: table) else { throw .libraryExists(name) }
        }
        try await make(.load(libraries, policy), of: table).commit()
        // Record as answered only the libraries that still have this request's code, because
        // another client may have replaced one meanwhile.
        let latest = view.state.functions
        let loaded = libraries.filter { latest.libraries[$0.name]?.code == $0.code }
        published.answeredChanges.add(loaded.map(\.name), in: latest)
        return names
    }

    /// Deletes a library from the whole cluster, for `FUNCTION DELETE`.
    package func deleteFunctions(ofLibrary name: String) async throws(ClusterError) {
        try authorize(.admin)
        let table = try await stableState().functions
        guard table.libraries[name] != nil || isFirstRepeat(of: name, in: table) else {
            throw .unknownLibrary(name)
        }
        try await make(.delete(name), of: table).commit()
        let latest = view.state.functions
        if latest.libraries[name] == nil { published.answeredChanges.add([name], in: latest) }
    }

    /// Deletes all libraries, for `FUNCTION FLUSH`. Tools send that command to reset a server, so
    /// on a standalone node without libraries it works without a leader. A member of a larger
    /// cluster asks the leader first, because it may have missed a library.
    package func flushFunctions() async throws(ClusterError) {
        try authorize(.admin)
        let view = view
        var table = view.functions
        let mayLag = !view.knowsFunctions || view.state.nodes.count > 1
        if !table.libraries.isEmpty || mayLag { table = try await stableState().functions }
        if !table.libraries.isEmpty { try await make(.flush, of: table).commit() }
        published.answeredChanges.add(table.deletions.map(\.id), in: table)
    }

    /// Whether a command that repeats the library's latest change should succeed instead of failing
    /// as a duplicate.
    ///
    /// Redis clients send `FUNCTION LOAD` and `FUNCTION DELETE` to every primary, but here the
    /// first primary already applies the change to the whole cluster. So each other node accepts
    /// the same command once.
    private func isFirstRepeat(of name: String, in table: FunctionTable) -> Bool {
        view.state.nodes.count > 1 && table.revision(of: name) != nil
            && !published.answeredChanges.includes(name, in: table)
    }
}
