import EmberCluster
import KeyArchive

/// The objects that a manifest needs.
struct ListedObjects {
    enum Kind: CaseIterable {
        case state, index, part, segment, mergedSegments
    }

    struct Object {
        let kind: Kind
        let name: String
        /// The names that its segments had before they were merged.
        var formerNames: [String] = []

        /// Whether an error with this name is about this object. A reader that finds no merged
        /// object misses the segments under their former names.
        func isCalled(_ other: String) -> Bool {
            other.hasPrefix(name) || formerNames.contains(where: other.hasPrefix)
        }
    }

    let catalog: Catalog
    /// It includes the segments that were merged and are not deleted yet.
    private(set) var all: [Object] = []

    /// - Throws: ``ArchiveError/missing(_:)`` for an index or a segment that the location lacks.
    init(of catalog: Catalog, at location: ArchiveLocation) async throws(ArchiveError) {
        self.catalog = catalog
        let names = catalog.names
        all = catalog.states.map { Object(kind: .state, name: names.state($0)) }
        for backup in catalog.backups {
            let folder = catalog.folder(of: backup)
            let parts = try await location.index(of: backup, in: catalog).parts
            all.append(Object(kind: .index, name: folder.index))
            all += parts.map { Object(kind: .part, name: folder.part($0.id)) }
        }
        for listed in catalog.streams.flatMap(\.runs) {
            let layout = try await location.layout(of: listed.segments, in: listed.run, names)
            if let number = listed.segments.first(where: { layout.object(with: $0) == nil }) {
                throw .missing(names.segment(number, of: listed.run))
            }
            all += (layout.objects + layout.redundant).map { object in
                guard object.isMerged else { return Object(kind: .segment, name: object.name) }
                let former = object.segments.map { names.segment($0, of: listed.run) }
                return Object(kind: .mergedSegments, name: object.name, formerNames: former)
            }
        }
    }
}
