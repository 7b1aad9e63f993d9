// Changes of function libraries (see "Scripts" in DataPath/DESIGN.md). Each waits until all members
// have applied it, and reports those that have not done so in time. So a client can call a function
// at any node right after loading it.

import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Loads one library, or replaces the one with its name.
    ///
    /// - Returns: A count of 1 if the library is new.
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` unless the source compiles and
    ///   has this name; ``ClusterError/functionExists(_:)``.
    package func setLibrary(
        named name: String, to source: [UInt8]
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome> {
        try authorize(.admin)
        if let repetition = await repetition(awaitsMembers: true) {
            return repetition.then { AccessOutcome(count: 0, pending: $0) }
        }
        let own = try LibraryCompiler.name(of: source)
        guard own.hasSameBytes(as: name) else {
            throw .invalidLibrary(
                """
                the first line of the code names the library '\(own)', but the request names \
                '\(name)'
                """)
        }
        let table = try await stableState().functions
        let libraries = try await compile([source], .replace, for: table)
        return make(
            .load(libraries, .replace), of: table, count: table.libraries[name] == nil ? 1 : 0)
    }

    /// Deletes a function library from the whole cluster.
    ///
    /// - Throws: ``ClusterError/unknownLibrary(_:)``.
    package func deleteLibrary(named name: String) async throws(ClusterError) -> PlannedChange<
        AccessOutcome
    > {
        try authorize(.admin)
        let table = try await stableState().functions
        guard table.libraries[name] != nil else { throw .unknownLibrary(name) }
        return make(.delete(name), of: table, count: 1)
    }

    /// Restores the libraries of a backup. They replace those of the same name.
    package func restoreFunctions(
        of backup: ClusterState
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome> {
        try authorize(.admin)
        // A retry with the same idempotency key loads nothing, even if the libraries have been
        // changed or deleted since the first attempt.
        let sources = receipt == nil ? backup.functions.libraries.map(\.code) : []
        return try await replaceLibraries(sources)
    }

    // MARK: Steps

    func replaceLibraries(
        _ sources: [[UInt8]]
    ) async throws(ClusterError) -> PlannedChange<AccessOutcome> {
        guard !sources.isEmpty else { return .unchanged(AccessOutcome(count: 0, pending: [])) }
        let table = try await stableState().functions
        let libraries = try await compile(sources, .replace, for: table)
        return make(
            .load(libraries, .replace), of: table, count: sources.count,
            warnings: table.warnings(replacingBy: sources))
    }

    /// Compiles the sources into libraries. A source that the table already has is not compiled
    /// again.
    func compile(
        _ sources: [[UInt8]], _ policy: FunctionChange.Policy, for table: FunctionTable
    ) async throws(ClusterError) -> [FunctionLibrary] {
        var libraries: [FunctionLibrary] = []
        for source in sources {
            let known = table.libraries[try LibraryCompiler.name(of: source)]
            if let known, known.code == source {
                libraries.append(known)
            } else if let known, policy == .append {
                throw .libraryExists(known.name)
            } else {
                libraries.append(try await compiler.compile(source, by: control))
            }
        }
        return libraries
    }

    /// Prepares the commit of a change to the libraries. Nothing is committed if the change
    /// conflicts with the libraries in `table`, or would leave them as they are.
    ///
    /// - Parameter count: The number to report as ``AccessOutcome/count``.
    func make(
        _ change: FunctionChange, of table: FunctionTable, count: Int = 0,
        warnings: [ChangePlan.Warning] = []
    ) -> PlannedChange<AccessOutcome> {
        PlannedChange { view throws(ClusterError) in
            try context?.checkKey(for: .changeFunctions(change))
            var plan = try ChangePlan(entry: .changeFunctions(change), in: view)
            plan.warnings += warnings
            return plan
        } commit: { () throws(ClusterError) in
            let isNeeded = try table.applying(change, at: table.revision + 1) != table
            if isNeeded { try await commit(.changeFunctions(change)) }
            let pending = await pendingNodes(of: view.state.functions.revision)
            return AccessOutcome(count: count, pending: pending)
        }
    }
}
