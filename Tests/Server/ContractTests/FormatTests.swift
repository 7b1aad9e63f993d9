@testable import HTTPAdapter
import Testing

struct FormatTests {
    @Test(arguments: [
        ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="),
    ])
    func `Base64 has the test vectors of RFC 4648`(text: String, encoded: String) {
        #expect(Base64.string(Array(text.utf8)) == encoded)
    }
}
