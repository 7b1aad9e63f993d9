import HostSystem
import KeyArchive
import ObjectStorage
import TestKit
import Testing

@Suite struct ObjectCodecTests {
    private static let old = String(repeating: "0a", count: 32)
    private static let new = String(repeating: "F1", count: 32)

    private let directory: TemporaryDirectory
    private let plain = Array(String(repeating: "a value ", count: 500).utf8)

    init() throws { directory = try TemporaryDirectory() }

    private func codec(_ text: String?) throws -> ObjectCodec {
        ObjectCodec(keys: try text.map { try ArchiveKeys(file: directory.file("keys", $0)) })
    }

    @Test(arguments: [nil, old])
    func `frames are compressed, and come back only with their length`(keys: String?) throws {
        let codec = try codec(keys)
        for plain in [plain, [], [7]] {
            let (stored, key) = codec.encode(plain, context: [1])
            #expect(stored.count < 100)
            #expect((key == 0) == (keys == nil))
            #expect(codec.decode(stored, key: key, context: [1], byteCount: plain.count) == plain)
            #expect(codec.decode(stored, key: key, context: [1], byteCount: plain.count + 1) == nil)
        }
        #expect(codec.decode([1, 2, 3], key: 0, context: [1], byteCount: 3) == nil)
    }

    @Test func `an encrypted frame shows nothing, and every change is noticed`() throws {
        let codec = try codec(Self.old)
        let (stored, key) = codec.encode(plain, context: [1])
        #expect(stored.firstRange(of: Array("value".utf8)) == nil)
        #expect(codec.encode(plain, context: [1]).bytes != stored)
        #expect(codec.decode(stored, key: key, context: [2], byteCount: plain.count) == nil)
        for index in stored.indices {
            var changed = stored
            changed[index] ^= 1
            for bytes in [changed, Array(stored[..<index])] {
                #expect(codec.decode(bytes, key: key, context: [1], byteCount: plain.count) == nil)
            }
        }
    }

    @Test func `the id of a key never changes`() throws {
        #expect(try codec(Self.old).keys?.ids == [0x4A2C_D771_6F7C_357D])
    }

    @Test func `the first key encrypts, all decrypt, and a bad file changes nothing`() throws {
        let codec = try codec(Self.old)
        let keys = try #require(codec.keys)
        let (stored, oldID) = codec.encode(plain, context: [])
        #expect(try !keys.reload())
        try directory.file("keys", "# rotated\n\(Self.new) # new\r\n\n\(Self.old)\n")
        #expect(try keys.reload())
        #expect(codec.encode(plain, context: []).key != oldID)
        try directory.file("keys", "")
        #expect(throws: SecretError.self) { try keys.reload() }
        #expect(codec.decode(stored, key: oldID, context: [], byteCount: plain.count) == plain)
        try directory.file("keys", Self.new)
        #expect(try keys.reload())
        #expect(!codec.accepts(key: oldID))
    }

    @Test(arguments: ["\u{FEFF}# ours\r\n\(old)\r\n", "\u{A0}\(old)#first key", "\(old) # a # b\r"])
    func `a key opens its frames however its file is saved`(text: String) throws {
        let (stored, key) = try codec(Self.old).encode(plain, context: [])
        #expect(
            try codec(text).decode(stored, key: key, context: [], byteCount: plain.count) == plain)
    }

    @Test func `with a key, frames in clear need the line none`() throws {
        let (stored, _) = try codec(nil).encode(plain, context: [])
        let strict = try codec(Self.old)
        #expect(!strict.accepts(key: 0))
        #expect(strict.decode(stored, key: 0, context: [], byteCount: plain.count) == nil)
        let lenient = try codec("none\n\(Self.old)")
        #expect(lenient.decode(stored, key: 0, context: [], byteCount: plain.count) == plain)
        #expect(lenient.encode(plain, context: []).key != 0)
    }

    @Test(arguments: [
        ("\n\(old)0", 0o600, "line 2 is neither"), ("\(old) \(new)", 0o600, "line 1 is neither"),
        ("# later", 0o600, "contains no key"), (old, 0o644, "chmod 600"),
    ])
    func `a bad key file is refused, and its keys are not shown`(
        text: String, mode: Int, advice: String
    ) throws {
        let file = try directory.file("keys", text, mode: UInt32(mode))
        let error = try #require(throws: SecretError.self) { try ArchiveKeys(file: file) }
        #expect(error.description.contains(advice))
        #expect(!error.description.contains("0a0a0a"))
    }
}
