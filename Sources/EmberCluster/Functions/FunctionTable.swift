/// A change to the function libraries, as an entry of the Raft log. It leaves
/// ``ClusterState/revision`` unchanged.
///
/// Clients send the same change to every primary, so repeating a change is not an error.
public enum FunctionChange: Hashable, Sendable {
    /// The treatment of the libraries that exist, as in `FUNCTION RESTORE`.
    public enum Policy: UInt8, Hashable, Sendable, CaseIterable {
        /// The entry is refused if a library has the same name and another source.
        case append = 0
        /// Libraries with the same names are replaced.
        case replace = 1
        /// All other libraries are deleted.
        case flush = 2
    }

    /// Adds libraries, all or none.
    case load([FunctionLibrary], Policy)
    /// Deletes the library with this name, if it exists.
    case delete(String)

    /// Deletes all libraries.
    public static let flush = load([], .flush)
}

/// The function libraries of a cluster. No two of them have a function with the same name.
public struct FunctionTable: Hashable, Sendable {
    /// A library that ``FunctionChange/delete(_:)`` has removed.
    package struct Deletion: Identifiable, Hashable, Sendable {
        /// The name of the library.
        package let id: String
        package let revision: Revision

        package init(id: String, revision: Revision) {
            self.id = id
            self.revision = revision
        }
    }

    /// The libraries, by name.
    public package(set) var libraries: OrderedTable<FunctionLibrary> = OrderedTable()
    /// The latest deletions, by which a node recognises a repeated `FUNCTION DELETE`.
    package var deletions: OrderedTable<Deletion> = OrderedTable()
    /// Index of the last entry that changed the table; 0 before the first.
    public package(set) var revision: Revision = 0

    /// The maximum size in bytes of all libraries together. Every snapshot carries them, one entry
    /// restores them, and each I/O thread may compile them.
    public static let byteLimit = 4 << 20
    /// The maximum number of libraries. `FUNCTION LIST` returns all of them in one reply.
    public static let libraryLimit = 1_024
    /// The maximum number of functions in all libraries together. Each change compares their names
    /// on the control thread.
    public static let functionLimit = 4_096
    /// The maximum number of ``deletions``. A client repeats a deletion within moments, so few are
    /// needed.
    package static let deletionLimit = 256

    /// A table without libraries.
    public init() {}

    /// The number of functions in all libraries.
    public var functionCount: Int { libraries.reduce(0) { $0 + $1.functions.count } }

    /// Returns the table after applying the change, which is the log entry at `index`. The table's
    /// ``revision`` stays the same if nothing changes.
    package func applying(
        _ change: FunctionChange, at index: Revision
    ) throws(ClusterError) -> FunctionTable {
        var next = self
        switch change {
        case .load(let libraries, let policy): try next.load(libraries, policy, index)
        case .delete(let name): next.delete(name, index)
        }
        guard next.libraries != libraries else { return self }
        next.revision = index
        return next
    }

    private mutating func load(
        _ new: [FunctionLibrary], _ policy: FunctionChange.Policy, _ index: Revision
    ) throws(ClusterError) {
        let former = libraries
        if policy == .flush {
            libraries = OrderedTable()
            deletions = OrderedTable()
        }
        var loaded: Set<String> = []
        for var library in new {
            if let refusal = library.refusal { throw refusal }
            guard loaded.insert(library.name).inserted else { throw .libraryExists(library.name) }
            library.revision = index
            if let known = former[library.name] {
                var mayReplace = policy != .append
                if Mutant.loadReplacesLibrary.isPlanted { mayReplace = true }
                if known.code == library.code {
                    library = known
                } else if !mayReplace {
                    throw .libraryExists(library.name)
                }
            }
            libraries[library.name] = library
            deletions[library.name] = nil
        }
        try checkLimits()
        try checkFunctionNames(ofNew: loaded)
    }

    private mutating func delete(_ name: String, _ index: Revision) {
        libraries[name] = nil
        deletions[name] = Deletion(id: name, revision: index)
        guard deletions.count > Self.deletionLimit else { return }
        if let oldest = deletions.min(by: { $0.revision < $1.revision }) {
            deletions[oldest.id] = nil
        }
    }

    /// Throws if two libraries have a function with the same name, ignoring case. The new libraries
    /// are checked last, so that the error spells the name as they do.
    private func checkFunctionNames(ofNew new: Set<String>) throws(ClusterError) {
        if Mutant.functionNamedTwice.isPlanted { return }
        var taken: Set<String> = []
        let kept = libraries.filter { !new.contains($0.name) }
        for library in kept + libraries.filter({ new.contains($0.name) }) {
            let names = library.functions.map { $0.name.lowercased() }
            if let position = names.firstIndex(where: taken.contains) {
                throw .functionExists(library.functions[position].name)
            }
            taken.formUnion(names)
        }
    }

    private func checkLimits() throws(ClusterError) {
        let sizes = [
            (libraries.count, Self.libraryLimit, "libraries"),
            (functionCount, Self.functionLimit, "functions"),
            (libraries.reduce(0) { $0 + $1.byteCount }, Self.byteLimit, "bytes of libraries"),
        ]
        for (count, limit, unit) in sizes where count > limit {
            let message = "the cluster can store at most \(limit) \(unit); delete a library first"
            throw .blocked([Blocker(code: .limitReached, subject: "cluster:-", message: message)])
        }
    }
}

extension ClusterState {
    mutating func changeFunctions(_ change: FunctionChange, _ index: Revision) -> ApplyOutcome {
        let before = functions.revision
        do { functions = try functions.applying(change, at: index) } catch {
            return .refused(error)
        }
        return functions.revision == before ? .unchanged : .changed
    }
}
