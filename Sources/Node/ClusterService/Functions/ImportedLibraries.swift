import EmberCluster
package import KeyImport
package import RDBFormat

/// The function libraries that an import has read from its sources, and still has to commit to the
/// log.
///
/// Each primary of the source has its own libraries. The cluster gets the version that has arrived
/// last. A library is deleted when all primaries that had it have deleted it.
package struct ImportedLibraries: Sendable {
    /// For each library name, the indices of the source primaries that have the library.
    private var holders: [String: Set<Int>] = [:]
    /// The code of the libraries that are not yet committed to the Raft log, by name.
    private var loads: [String: [UInt8]] = [:]
    private var deletions: Set<String> = []
    private var refusals: [ClusterError] = []

    package init() {}

    /// Whether all loads and deletions have been committed to the Raft log.
    package var isWritten: Bool { loads.isEmpty && deletions.isEmpty }

    package mutating func note(_ command: LibraryCommand, of source: Int) {
        switch command {
        case .load(let codes, let deletesOthers):
            if deletesOthers { for name in holders.keys { remove(name, of: source) } }
            for code in codes {
                do throws(ClusterError) { try add(code, of: source) } catch {
                    refusals.append(error)
                }
            }
        case .delete(let name): remove(name, of: source)
        }
    }

    /// Commits the changes. Those that fail with a temporary error are kept for the next call.
    ///
    /// - Returns: The libraries that the cluster does not take.
    package mutating func write(with service: ClusterService) async -> [LeftOut] {
        try? await writeAll(with: service)
        defer { refusals = [] }
        return refusals.map(\.leftOut)
    }

    private mutating func writeAll(with service: ClusterService) async throws(ClusterError) {
        for name in deletions.sorted() {
            try await service.make(.delete(name), of: service.stableState().functions).commit()
            deletions.remove(name)
        }
        // Load all libraries together first, because a function may have moved from one to another.
        // If that fails, load them one by one, so that a bad library does not block the others.
        let sorted = loads.sorted { $0.key < $1.key }
        if (try? await service.replaceLibraries(sorted.map(\.value)).commit()) != nil {
            loads = [:]
        }
        for (name, code) in sorted where loads[name] != nil {
            do throws(ClusterError) { try await service.replaceLibraries([code]).commit() } catch {
                guard !error.isRetryable else { throw error }
                refusals.append(error)
            }
            loads[name] = nil
        }
    }

    private mutating func add(_ code: [UInt8], of source: Int) throws(ClusterError) {
        let name = try LibraryCompiler.name(of: code)
        guard holders[name] != nil || holders.count < FunctionTable.libraryLimit else {
            throw .invalidLibrary(
                """
                the source contains more than \(FunctionTable.libraryLimit) function libraries, \
                which is the limit
                """)
        }
        holders[name, default: []].insert(source)
        deletions.remove(name)
        loads[name] = code
    }

    private mutating func remove(_ name: String, of source: Int) {
        holders[name]?.remove(source)
        guard holders[name]?.isEmpty == true else { return }
        holders[name] = nil
        loads[name] = nil
        deletions.insert(name)
    }
}

extension ClusterService {
    /// Checks whether the cluster would accept these libraries from an import, without loading
    /// them. Returns the reason if it would not.
    func refusal(ofLibraries sources: [[UInt8]]) async -> LeftOut? {
        guard !sources.isEmpty else { return nil }
        do throws(ClusterError) {
            let table = try await stableState().functions
            let libraries = try await compile(sources, .replace, for: table)
            _ = try table.applying(.load(libraries, .replace), at: table.revision + 1)
            return nil
        } catch {
            return error.isRetryable ? nil : error.leftOut
        }
    }
}

extension FunctionTable {
    /// Returns warnings about the existing libraries that `sources` would replace with different
    /// code.
    func warnings(replacingBy sources: [[UInt8]]) -> [ChangePlan.Warning] {
        let names = sources.compactMap { source -> String? in
            guard let name = try? LibraryCompiler.name(of: source), let known = libraries[name]
            else { return nil }
            return known.code == source ? nil : name
        }
        return names.isEmpty ? [] : [.replaces("function libraries", names: names)]
    }
}

extension ClusterError {
    /// The error as an item that the import leaves out. The text is truncated, because a Lua error
    /// may be long, and the Raft log stores it if the import fails.
    fileprivate var leftOut: LeftOut {
        var reason = description
        if case .invalidArgument(_, let message) = self { reason = message }
        return LeftOut(.functions(String(decoding: reason.utf8.prefix(256), as: UTF8.self)))
    }
}
