import KeyArchive
import ObjectStorage
import Testing

/// The promises of `ObjectStore`, for each store.
@Suite struct StoreConformanceTests {
    @Test(arguments: StoreKind.allCases)
    func `a read returns its range, and less only at the end`(kind: StoreKind) async throws {
        try await kind.with { store in
            let bytes = (0...255).map { UInt8($0) }
            try await store.create("a/b/c", bytes)
            try await store.create("empty", [])
            #expect(try await store.whole("a/b/c") == bytes)
            #expect(try await store.read("a/b/c", from: 10, count: 2) == [10, 11])
            #expect(try await store.read("a/b/c", from: 254, count: 9) == [254, 255])
            #expect(try await store.read("a/b/c", from: 256, count: 9) == [])
            #expect(try await store.read("a/b/c", from: 999, count: 9) == [])
            #expect(try await store.read("a/b/c", from: 1, count: 0) == [])
            #expect(try await store.whole("empty") == [])
            for name in ["a/b/d", "x/y"] {
                await #expect(throws: ArchiveError.missing(name)) { try await store.whole(name) }
            }
        }
    }

    @Test(arguments: StoreKind.allCases)
    func `an object is never replaced by a second create`(kind: StoreKind) async throws {
        try await kind.with { store in
            try await store.create("a/b", [1])
            for bytes: [UInt8] in [[1], [2], Array(repeating: 3, count: 2 << 20)] {
                await #expect(throws: ArchiveError.exists("a/b")) {
                    try await store.create("a/b", bytes)
                }
            }
            #expect(try await store.whole("a/b") == [1])
            #expect(try await store.all() == ["a/b"])
        }
    }

    @Test(arguments: StoreKind.allCases)
    func `listings are ascending, and go on behind any name`(kind: StoreKind) async throws {
        try await kind.with { store in
            let names = [
                "a/1/x", "a/1/y", "a/2/p/q", "a/2/r", "a/3", "a/4", "a/5/z", "ab/1", "top",
            ]
            for name in names.reversed() { try await store.create(name, [0]) }
            #expect(try await store.all() == names)
            #expect(try await store.list("a/", after: nil).count <= 3)
            #expect(try await store.objects(in: "a/2/", after: nil).map(\.byteCount) == [1, 1])
            #expect(try await store.all("a/") == Array(names[..<7]))
            #expect(try await store.all("a/", after: "a/2/p/q") == Array(names[3..<7]))
            #expect(try await store.all("a/", after: "a/1/xx") == Array(names[1..<7]))
            #expect(try await store.all("a/2/") == ["a/2/p/q", "a/2/r"])
            #expect(try await store.all("none/") == [])
            for name in ["c/1", "d/1", "e/1"] { try await store.create(name, [0]) }
            #expect(try await store.folders() == ["a", "ab", "c", "d", "e"])
            #expect(try await store.folders(in: "a/", after: nil) == ["1", "2", "5"])
            #expect(try await store.folders(in: "a/", after: "a/10") == ["2", "5"])
            #expect(try await store.folders(in: "none/", after: nil) == [])
            #expect(try await store.presence(of: "a/3") == .present)
            #expect(try await store.presence(of: "none/3") == .absent)
        }
    }

    @Test(arguments: StoreKind.allCases)
    func `removed objects are gone, and missing ones are no error`(kind: StoreKind) async throws {
        try await kind.with { store in
            let names = (0..<6).map { "a/\($0)" }
            for name in names + ["b/1"] { try await store.create(name, [0]) }
            try await store.remove(names + ["a/9", "c/d/e"])
            try await store.remove([])
            #expect(try await store.all() == ["b/1"])
            try await store.create("a/0", [7])
            #expect(try await store.whole("a/0") == [7])
        }
    }

    @Test(arguments: StoreKind.allCases)
    func `an upload is seen whole or not at all`(kind: StoreKind) async throws {
        try await kind.with { store in
            let given = try await store.beginUpload("a/1")
            let kept = try await store.beginUpload("a/2")
            try await given.append([1])
            try await kept.append(Array(repeating: 1, count: 5 << 20))
            try await kept.append([2, 3])
            #expect(try await store.all() == [])
            await given.abort()
            try await kept.finish()
            #expect(try await store.all() == ["a/2"])
            #expect(try await store.read("a/2", from: (5 << 20) - 1, count: 9) == [1, 2, 3])
        }
    }

    @Test(arguments: StoreKind.allCases)
    func `no name leads out of the location`(kind: StoreKind) async throws {
        try await kind.with { store in
            for name in ["../x", "a/../../x", "/x", "a//b", "a/", "", ".x", "a?b", "a\0"] {
                let refusal = ArchiveError.refused(
                    "\(name.debugDescription) is not a valid name for an object in the archive")
                await #expect(throws: refusal) { try await store.create(name, [0]) }
                await #expect(throws: refusal) { try await store.whole(name) }
                await #expect(throws: refusal) { try await store.remove([name]) }
            }
            await #expect(throws: ArchiveError.self) { try await store.list("../", after: nil) }
        }
    }
}
