import ClusterEngine
package import EmberCluster

/// The function libraries in the form that `FCALL` needs. It is immutable, so every I/O thread
/// reads it without a lock.
package final class FunctionIndex: Sendable {
    /// The index of a function in ``table``.
    package struct Location: Hashable, Sendable {
        /// A position in ``FunctionTable/libraries``.
        package let library: Int
        /// A position in ``FunctionLibrary/functions``.
        package let function: Int
        package let flags: ScriptFlags
    }

    package let table: FunctionTable
    /// False while the node has not read its log. Clients get ``loadingError`` then.
    package let isKnown: Bool
    /// The location of each function, sorted by its lowercase name.
    private let entries: [(name: [UInt8], location: Location)]

    package static let loadingError = "LOADING the node has not loaded its functions yet"

    init(_ view: ClusterView) {
        let table = view.functions
        self.table = table
        isKnown = view.knowsFunctions
        var entries: [(name: [UInt8], location: Location)] = []
        for (library, content) in table.libraries.enumerated() {
            for (position, function) in content.functions.enumerated() {
                let location = Location(library: library, function: position, flags: function.flags)
                entries.append((function.name.utf8.map(\.lowercased), location))
            }
        }
        self.entries = entries.sorted { $0.name.lexicographicallyPrecedes($1.name) }
    }

    /// Finds a function by its name, ignoring case. It allocates nothing.
    package func find(_ name: UnsafeRawBufferPointer) -> Location? {
        let wanted = name.lazy.map { $0.lowercased }
        let index = entries.partitioningIndex { !$0.name.lexicographicallyPrecedes(wanted) }
        guard index < entries.count, entries[index].name.elementsEqual(wanted) else { return nil }
        return entries[index].location
    }
}
