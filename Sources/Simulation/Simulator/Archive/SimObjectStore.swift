import ClusterEngine
import EmberCluster
import KeyArchive

/// The way from one process to a ``SimBucket``.
///
/// Confined to the thread that runs the world.
struct SimObjectStore: ObjectStore, @unchecked Sendable {
    unowned let world: World
    let bucket: SimBucket
    /// Nil for a checker. Its requests take no time, and never fail.
    var process: ProcessID?

    func read(_ name: String, from offset: Int, count: Int) async throws(ArchiveError) -> [UInt8] {
        try await request(refusedBy: .noReads) { () throws(ArchiveError) in
            guard let bytes = bucket.objects[name] else { throw .missing(name) }
            return Array(bytes.dropFirst(offset).prefix(count))
        }
    }

    func presence(of name: String) async throws(ArchiveError) -> ObjectPresence {
        try await request(refusedBy: .noReads) { () -> ObjectPresence in
            if bucket.objects[name] != nil { return .present }
            return bucket.objects.hasMarker(name) ? .deleted : .absent
        }
    }

    func create(_ name: String, _ bytes: [UInt8]) async throws(ArchiveError) {
        let timeline = process.flatMap { world.process($0) }?.summary.timeline
        try await request(refusedBy: .full) { () throws(ArchiveError) in
            guard bucket.objects[name] == nil else { throw .exists(name) }
            put(bytes, as: name)
            guard let node = process?.node, let timeline else { return }
            world.checker(ArchiveTakeoverChecker.self)?.created(
                name, by: node, on: timeline, in: world)
        }
    }

    func beginUpload(_ name: String) async throws(ArchiveError) -> any ObjectUpload {
        try await request(refusedBy: .full) {}
        return Upload(of: name, to: self)
    }

    func remove(_ names: [String]) async throws(ArchiveError) {
        try await request(refusedBy: .noDeletes) {
            for name in names {
                trace("removed", name)
                bucket.objects[name] = nil
                bucket.originals[name] = nil
                if bucket.isVersioned { bucket.objects.addMarker(name) }
            }
            world.checker(ArchiveChecker.self)?.removedObjects(in: world)
        }
    }

    func objects(
        in folder: String, after last: String?
    ) async throws(ArchiveError) -> [StoredObject] {
        try await request(refusedBy: .noLists) { () -> [StoredObject] in
            let page = bucket.objects.page(of: folder, after: last, limit: bucket.pageSize)
            let end = page.count == bucket.pageSize ? page.last?.name : nil
            check(passed: bucket.objects.markers(in: folder, after: last, through: end), in: folder)
            return page
        }
    }

    func folders(in folder: String, after last: String?) async throws(ArchiveError) -> [String] {
        try await request(refusedBy: .noLists) { () -> [String] in
            let paths = bucket.objects.page(of: folder, after: last, limit: .max)
                .map { $0.name.dropFirst(folder.count) }
            return Set(paths.map { String($0.prefix { $0 != "/" }) }).sorted()
        }
    }

    /// Fails the run if a listing has passed the delete markers of many manifests. Their number
    /// grows with the archive's age.
    private func check(passed markers: [String], in folder: String) {
        let manifestCount = markers.count { $0.contains("/manifests/") }
        guard process != nil, manifestCount > 4 * Catalog.keptManifestCount else { return }
        world.fail(
            .archiveSlowsDown,
            "a listing of \(folder) passes the delete markers of \(manifestCount) manifests")
    }

    private func put(_ bytes: [UInt8], as name: String) {
        let original = bucket.originals.removeValue(forKey: name)
        if let former = original ?? bucket.objects[name], former != bytes {
            world.fail(.archiveObjectLost, "the object \(name) is replaced by other bytes")
        }
        trace("stored \(bytes.count) bytes as", name)
        bucket.objects[name] = bytes
        world.checker(WindowChecker.self)?.stored(name, in: world)
    }

    private func trace(_ verb: String, _ name: String) {
        world.log.add(.disk, node: process?.node ?? 0, at: world.time, UInt64(name.utf8.count)) {
            "bucket: \(verb) \(name.drop { $0 != "/" })"
        }
    }

    /// A request that is on its way arrives, also if its process is paused or ends meanwhile.
    private func request<Value>(
        refusedBy refusal: BucketFailure,
        _ body: @escaping @Sendable () throws(ArchiveError) -> Value
    ) async throws(ArchiveError) -> Value {
        guard let process else { return try body() }
        let failure = ArchiveError.unavailable("the bucket does not answer")
        guard world.process(process) != nil else { throw failure }
        await world.sleep(bucket.drawLatency())
        var result = Result<Value, ArchiveError>.failure(failure)
        switch bucket.drawOutcome(refusedBy: refusal) {
        case .served: result = Result(catching: body)
        case .refused: break
        case .replyLost: _ = try? body()
        case .late:
            world.spawn { [world, delay = bucket.drawDelay()] in
                await world.sleep(delay)
                _ = try? body()
            }
        }
        await world.sleep(bucket.drawLatency(), in: process)
        guard world.process(process) != nil else { throw failure }
        return try result.get()
    }

    private final class Upload: ObjectUpload {
        private let name: String
        private let store: SimObjectStore
        private var bytes: [UInt8] = []

        init(of name: String, to store: SimObjectStore) {
            self.name = name
            self.store = store
        }

        func append(_ part: [UInt8]) async throws(ArchiveError) {
            try await store.request(refusedBy: .full) {}
            bytes += part
        }

        func finish() async throws(ArchiveError) {
            try await store.request(refusedBy: .full) { [store, name, bytes] in
                store.put(bytes, as: name)
            }
        }

        func abort() async { try? await store.request(refusedBy: .noDeletes) {} }
    }
}
