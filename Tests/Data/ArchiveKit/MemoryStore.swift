package import KeyArchive
import Synchronization

/// An object store in memory. A test can make its calls fail, change its objects, and count.
package final class MemoryStore: ObjectStore {
    /// A call of the port, with the name of its object or folder.
    package struct Call: Hashable, Sendable {
        package enum Kind: Hashable, Sendable {
            case read, create, beginUpload, appendPart, finishUpload, abortUpload, remove, list
            case presence
        }

        package let kind: Kind
        package let name: String
    }

    /// How a call fails. Both kinds throw ``ArchiveError/unavailable(_:)``.
    package enum Fault: Sendable {
        /// Nothing changes.
        case refusal
        /// The change happens.
        case lostReply
    }

    private struct State {
        var objects: [String: [UInt8]] = [:]
        /// The names that were ever removed; nil without versioning.
        var markers: Set<String>?
        var markersPassedMax = 0
        var calls: [Call] = []
        var partSizes: [String: [Int]] = [:]
        var fault: @Sendable (Call) -> Fault? = { _ in nil }
    }

    private final class Upload: ObjectUpload {
        private let store: MemoryStore
        private let name: String
        private var parts: [[UInt8]] = []

        init(_ name: String, in store: MemoryStore) {
            self.name = name
            self.store = store
        }

        func append(_ part: [UInt8]) throws(ArchiveError) {
            try store.perform(.appendPart, name) { _ in parts.append(part) }
        }

        func finish() throws(ArchiveError) {
            try store.perform(.finishUpload, name) {
                $0.objects[name] = Array(parts.joined())
                $0.partSizes[name] = parts.map(\.count)
            }
        }

        func abort() { try? store.perform(.abortUpload, name) { _ in parts = [] } }
    }

    private let state = Mutex(State())
    private let pageSize: Int

    /// - Parameters:
    ///   - pageSize: Names in one reply of a listing.
    ///   - isVersioned: Whether a removal leaves a delete marker.
    package init(pageSize: Int = 7, isVersioned: Bool = false) {
        self.pageSize = pageSize
        if isVersioned { state.withLock { $0.markers = [] } }
    }

    /// This store with a ``PlainCodec``.
    package func location(key: UInt64 = 0, sizes: ObjectSizes = ObjectSizes()) -> ArchiveLocation {
        ArchiveLocation(self, codec: PlainCodec(key: key), sizes: sizes)
    }

    // MARK: For tests

    /// The stored bytes of an object. Access to them is no call, and never fails.
    package subscript(name: String) -> [UInt8]? {
        get { state.withLock { $0.objects[name] } }
        set { state.withLock { $0.objects[name] = newValue } }
    }

    /// Of all objects, ascending.
    package var names: [String] { state.withLock { $0.objects.keys.sorted() } }
    /// All calls so far, also those that failed.
    package var calls: [Call] { state.withLock { $0.calls } }

    /// The most delete markers that one listing has passed since the last call.
    package func takeMarkersPassed() -> Int {
        state.withLock { exchange(&$0.markersPassedMax, with: 0) }
    }

    package func count(of kind: Call.Kind) -> Int { calls.count { $0.kind == kind } }

    /// The sizes of the parts in which the object was uploaded; empty for one request.
    package func partSizes(of name: String) -> [Int] { state.withLock { $0.partSizes[name] ?? [] } }

    /// Decides about each later call. The closure may use the store's objects.
    package func fail(_ fault: @escaping @Sendable (Call) -> Fault?) {
        state.withLock { $0.fault = fault }
    }

    /// Later calls succeed.
    package func heal() { fail { _ in nil } }

    /// Flips one bit of an object, by default in its middle.
    package func damage(_ name: String, at offset: Int? = nil) {
        guard let count = self[name]?.count else { preconditionFailure("no object \(name)") }
        self[name]?[offset ?? count / 2] ^= 1
    }

    // MARK: The port

    package func read(_ name: String, from offset: Int, count: Int) throws(ArchiveError) -> [UInt8]
    {
        guard let bytes = try perform(.read, name, { $0.objects[name] }) else {
            throw .missing(name)
        }
        return Array(bytes.dropFirst(offset).prefix(count))
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws(ArchiveError) {
        let isNew = try perform(.create, name) { state in
            guard state.objects[name] == nil else { return false }
            state.objects[name] = bytes
            return true
        }
        guard isNew else { throw .exists(name) }
    }

    package func beginUpload(_ name: String) throws(ArchiveError) -> any ObjectUpload {
        try perform(.beginUpload, name) { _ in }
        return Upload(name, in: self)
    }

    package func remove(_ names: [String]) throws(ArchiveError) {
        for name in names {
            try perform(.remove, name) {
                $0.objects[name] = nil
                $0.markers?.insert(name)
            }
        }
    }

    package func presence(of name: String) throws(ArchiveError) -> ObjectPresence {
        try perform(.presence, name) { state -> ObjectPresence in
            if state.objects[name] != nil { return .present }
            return state.markers?.contains(name) == true ? .deleted : .absent
        }
    }

    package func objects(
        in folder: String, after last: String?
    ) throws(ArchiveError) -> [StoredObject] {
        try perform(.list, folder) { _ in }
        let page = names.filter { $0.hasPrefix(folder) && $0 > last ?? "" }.prefix(pageSize)
        let end = page.count == pageSize ? page.last : nil
        state.withLock { state in
            let passed = state.markers?.count { name in
                name.hasPrefix(folder) && name > last ?? "" && name <= end ?? name
            }
            state.markersPassedMax = max(state.markersPassedMax, passed ?? 0)
        }
        return page.map { StoredObject($0, byteCount: self[$0]?.count ?? 0) }
    }

    package func folders(in folder: String, after last: String?) throws(ArchiveError) -> [String] {
        try perform(.list, folder) { _ in }
        let paths = names.filter { $0.hasPrefix(folder) }.map { $0.dropFirst(folder.count) }
        let words = paths.filter { $0.contains("/") }.map { String($0.prefix { $0 != "/" }) }
        return Set(words).filter { folder + $0 > last ?? "" }.sorted()
    }

    private func perform<Value: Sendable>(
        _ kind: Call.Kind, _ name: String, _ change: (inout State) -> Value
    ) throws(ArchiveError) -> Value {
        let call = Call(kind: kind, name: name)
        let decide = state.withLock { state in
            state.calls.append(call)
            return state.fault
        }
        let fault = decide(call)
        guard fault != .refusal else { throw .unavailable("the test's store refuses") }
        let value = state.withLock { change(&$0) }
        guard fault != .lostReply else { throw .unavailable("the test's store lost a reply") }
        return value
    }
}
