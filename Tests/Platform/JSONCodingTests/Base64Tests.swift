import JSONCoding
import Testing

struct Base64Tests {
    @Test(arguments: [
        ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="),
    ])
    func `Base64 has the test vectors of RFC 4648`(text: String, encoded: String) {
        #expect(Base64.string(Array(text.utf8)) == encoded)
        #expect(Base64.bytes(encoded) == Array(text.utf8))
    }

    @Test func `every byte comes back`() {
        for count in 254...256 {
            let bytes = Array((UInt8.min...UInt8.max).suffix(count))
            #expect(Base64.bytes(Base64.string(bytes)) == bytes)
        }
    }

    @Test func `unused bits of the last digit are ignored`() {
        #expect(Base64.bytes("Zh==") == Array("f".utf8))
        #expect(Base64.bytes("Zm9=") == Array("fo".utf8))
    }

    @Test(arguments: [
        "Z", "Zg", "Zg=", "Zm8", "Z===", "====", "=", "==", "Zg===", "Zm8==", "Zg==Zg==", "Z=g=",
        "Zm9v\n", "Zm 9", "Zm-_", "Zm9\0", "Zm9v\0", "Zgé",
    ])
    func `other characters and wrong padding are refused`(text: String) {
        #expect(Base64.bytes(text) == nil)
    }
}
