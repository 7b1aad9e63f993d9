import Foundation
import TestKit
import Testing
import TransportSecurity

@Suite struct ReloadTests {
    private let ca: CertificateAuthority
    private let context: TLSContext

    init() throws {
        ca = try CertificateAuthority()
        context = try TLSContext(ca.nodeSettings())
    }

    /// The reload fails for this reason, and leaves the certificates as they are.
    private func expectRefusal(_ reason: String, at location: SourceLocation = #_sourceLocation) {
        let before = context.status.certificates
        let result = context.reload()
        #expect("\(result)".contains(reason), sourceLocation: location)
        #expect(
            context.status.reloadFailure.map { .failed($0) } == result, sourceLocation: location)
        #expect(context.status.certificates == before, sourceLocation: location)
    }

    private func cut(_ name: String, by count: Int) throws {
        let path = "\(ca.folder)/\(name)"
        let text = try String(contentsOfFile: path, encoding: .utf8)
        try text.dropLast(count).write(toFile: path, atomically: true, encoding: .utf8)
    }

    @Test func `a renewed certificate replaces the former one`() throws {
        #expect(context.reload() == .unchanged)
        let pair = try ca.install(ca.issue("node", days: 30))
        #expect(context.reload() == .replaced(closed: 0))
        let certificates = context.status.certificates
        #expect(certificates.map(\.use) == [.server, .ca])
        #expect(certificates[0].validUntil - certificates[0].validFrom == 30 * 86_400)
        let shown = try Tool(["openssl", "x509", "-noout", "-serial", "-in", pair.certificate])
        #expect(shown.finish().text == "serial=\(certificates[0].serial)\n")
    }

    @Test func `a key that does not fit is refused until its certificate follows`() throws {
        let pair = try ca.issue("node")
        try ca.write("node.key", from: pair.key)
        expectRefusal("node.key does not match the certificate")
        try ca.install(pair)
        #expect(context.reload() == .replaced(closed: 0))
        #expect(context.status.reloadFailure == nil)
    }

    @Test func `an expired certificate is refused`() throws {
        try ca.install(ca.issue("node", days: -1))
        expectRefusal("node.crt has expired")
    }

    @Test(arguments: ["node.crt", "node.key", "ca.crt"])
    func `a half-written, empty or missing file is refused`(name: String) throws {
        try cut(name, by: 100)
        expectRefusal("\(name) contains a truncated PEM block")
        try cut(name, by: 10_000)
        expectRefusal("\(name) contains no PEM block")
        try FileManager.default.removeItem(atPath: "\(ca.folder)/\(name)")
        expectRefusal("\(name): No such file")
    }

    @Test func `a bundle that ends within its second CA is refused`() throws {
        let other = try CertificateAuthority()
        try ca.write("ca.crt", from: other.file, ca.file)
        try cut("ca.crt", by: 100)
        expectRefusal("ca.crt contains a truncated PEM block")
    }

    @Test func `a key in the place of the CAs is refused`() throws {
        try ca.write("ca.crt", from: ca.root.key)
        expectRefusal("ca.crt contains no certificate")
    }

    @Test(arguments: [(90, 15, false), (90, 13, true), (8, 3, false), (8, 1, true)])
    func `a certificate is about to expire in its last two weeks, or its last quarter`(
        days: Int, left: Int, isSo: Bool
    ) throws {
        try ca.install(ca.issue("node", days: days))
        context.reload()
        let certificate = context.status.certificates[0]
        #expect(
            certificate.isAboutToExpire(at: certificate.validUntil - Int64(left) * 86_400) == isSo)
    }
}
