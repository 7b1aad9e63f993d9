import KeyImport
import Testing

@Suite struct LoginErrorTests {
    @Test func `a failed login says whose credentials to provide`() {
        let error = ImportError("NOAUTH Authentication required.")
        #expect("\(error)".hasSuffix("of the source (--password-file, --username)"))
        #expect("\(error.ofExport)".hasSuffix("of the target (--password-file, --username)"))
        let rejection = ImportError("WRONGPASS invalid password s3cret", isOfLogin: true)
        #expect(rejection == .unauthenticated("WRONGPASS"))
        let sentinel = ImportError.unauthenticated(
            "WRONGPASS", sentinel: ImportAddress(host: "a", port: 1))
        #expect("\(sentinel)".hasSuffix("a:1 (--sentinel-password-file, --sentinel-username)"))
    }
}
