package import KeyArchive

/// A reader's view of a store. It tells a refused object from an outage.
///
/// A location may refuse some objects for good while it serves the others: after a lifecycle rule
/// has moved them to cold storage, a KMS key was disabled, or a file's permissions have changed. No
/// restore can read them, so that is damage.
struct RefusalDetector: ObjectStore {
    /// An object counts as refused if so many reads in a row fail, while those of a manifest
    /// between them succeed. A location that fails at random hardly ever does that.
    private static let attemptCount = 10

    let store: any ObjectStore
    let names: ArchiveNames

    func read(_ name: String, from offset: Int, count: Int) async throws(ArchiveError) -> [UInt8] {
        var failureCount = 0
        while true {
            do { return try await store.read(name, from: offset, count: count) } catch {
                guard case .unavailable(let reason) = error, await servesManifests else {
                    throw error
                }
                failureCount += 1
                if failureCount == Self.attemptCount {
                    throw .damaged(name, "cannot be read from storage: \(reason)")
                }
            }
        }
    }

    private var servesManifests: Bool {
        get async {
            guard let number = try? await store.lastManifest(among: names) else { return false }
            return (try? await store.read(names.manifest(number), from: 0, count: 1)) != nil
        }
    }

    func objects(in folder: String, after last: String?) async throws(ArchiveError)
        -> [StoredObject]
    {
        try await store.objects(in: folder, after: last)
    }

    func folders(in folder: String, after last: String?) async throws(ArchiveError) -> [String] {
        try await store.folders(in: folder, after: last)
    }

    func presence(of name: String) async throws(ArchiveError) -> ObjectPresence {
        try await store.presence(of: name)
    }

    // MARK: A reader changes nothing

    private static let readOnly = ArchiveError.refused(
        "cannot write to the archive, because it was opened read-only")

    func create(_ name: String, _ bytes: [UInt8]) throws(ArchiveError) { throw Self.readOnly }
    func beginUpload(_ name: String) throws(ArchiveError) -> any ObjectUpload {
        throw Self.readOnly
    }
    func remove(_ names: [String]) throws(ArchiveError) { throw Self.readOnly }
}

extension ArchiveLocation {
    /// This location for reading only, with refused objects reported as damaged.
    package func detectingRefusals(in names: ArchiveNames) -> ArchiveLocation {
        var location = self
        location.store = RefusalDetector(store: store, names: names)
        return location
    }
}
