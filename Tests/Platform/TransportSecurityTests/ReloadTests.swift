import Foundation
import TestKit
import Testing
import TransportSecurity

@Suite struct ReloadTests {
    private let ca: CertificateAuthority
    private let context: TLSContext

    init() throws {
        ca = try CertificateAuthority()
        var settings = try ca.nodeSettings(clients: .required)
        settings.announcedHosts = ["127.0.0.1"]
        context = try TLSContext(settings)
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

    /// A certificate that is no CA and has no alternative names; self-signed without an issuer.
    private func generic(by issuer: CertificateAuthority.Pair?) throws -> (
        certificate: String, key: String
    ) {
        let stem = "\(ca.folder)/\(UUID().uuidString)"
        let command = """
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=generic \
            -addext basicConstraints=CA:FALSE
            """
        let files = ["-keyout", stem + ".key", "-out", stem + ".crt"]
        let signer = issuer.map { ["-CA", $0.certificate, "-CAkey", $0.key] } ?? []
        let made = try Tool(command.split(separator: " ").map(String.init) + files + signer)
            .finish()
        try #require(made.status == 0, "\(made.text)")
        return (stem + ".crt", stem + ".key")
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

    @Test func `a check of the files loads nothing and records nothing`() throws {
        try ca.install(ca.issue("node", names: "DNS:other"))
        #expect(context.checkFiles() != nil)
        #expect(context.status.reloadFailure == nil)
        try ca.install(ca.issue("node"))
        #expect(context.checkFiles() == nil)
        #expect(context.status.reloads == 0)
    }

    @Test func `an expired certificate is refused`() throws {
        try ca.install(ca.issue("node", days: -1))
        expectRefusal("the certificate expired at 20")
    }

    @Test func `a certificate for another name or another use is refused`() throws {
        try ca.install(ca.issue("node", names: "DNS:other"))
        expectRefusal("the certificate is not valid for 127.0.0.1")
        try ca.install(ca.issue("node", purposes: "clientAuth"))
        expectRefusal("not valid for use by servers")
    }

    @Test func `a certificate without names is no fault, but replaces none that has the name`()
        throws
    {
        func install() throws -> String {
            let pair = try generic(by: ca.root)
            try ca.write("node.key", from: pair.key)
            return try ca.write("node.crt", from: pair.certificate)
        }
        let chain = try String(contentsOfFile: install(), encoding: .utf8)
        expectRefusal("the certificate is not valid for 127.0.0.1")
        #expect(CertificateFault.ofServer(chain, host: "127.0.0.1", caFile: ca.file)?.kind == .name)
        let restarted = try TLSContext(context.settings)
        #expect(restarted.faults(at: TLSContext.now) == [])
        _ = try install()
        #expect(restarted.reload() == .replaced(closed: 0))
    }

    @Test func `a renewal must keep its intermediate, but not its root, without a CA file`() throws
    {
        let intermediate = try CertificateAuthority(below: ca)
        let pair = try ca.install(ca.issue("node"))
        try ca.write("node.crt", from: pair.certificate, ca.file)
        let context = try TLSContext(TLSSettings(showing: pair))
        try ca.install(ca.issue("node"))
        #expect(context.reload() == .replaced(closed: 0))
        try ca.install(intermediate.issue("node"))
        try ca.write("node.crt", from: pair.certificate, intermediate.file)
        #expect(context.reload() == .replaced(closed: 0))
        try ca.install(intermediate.issue("node"))
        #expect("\(context.reload())".contains("is missing; add it to the certificate file"))
        try ca.write("node.crt", from: pair.certificate, intermediate.file)
        #expect(context.reload() == .replaced(closed: 0))
    }

    @Test func `a CA file must keep one of its CAs`() throws {
        let other = try CertificateAuthority()
        for file in [ca.folder + "/node.crt", other.file, try generic(by: nil).certificate] {
            try ca.write("ca.crt", from: file)
            expectRefusal("ca.crt contains none of the current CAs")
        }
        try ca.write("ca.crt", from: ca.file, other.file)
        #expect(context.reload() == .replaced(closed: 0))
        try ca.write("ca.crt", from: other.file)
        #expect(context.reload() == .replaced(closed: 0))
    }

    @Test func `a CA that is renewed with its key is the same CA`() throws {
        let renewal = try Tool([
            "openssl", "x509", "-in", ca.file, "-key", ca.root.key, "-days", "700",
            "-out", ca.folder + "/ca.crt",
        ])
        try #require(renewal.finish().status == 0)
        #expect(context.reload() == .replaced(closed: 0))
    }

    @Test func `a new CA is taken together with a node certificate from it`() throws {
        let other = try CertificateAuthority()
        try ca.write("ca.crt", from: other.file)
        try ca.install(other.issue("node"))
        #expect(context.reload() == .replaced(closed: 0))
    }

    @Test func `a certificate with a weak key is refused`() throws {
        try ca.install(ca.issue("node", key: "ec -pkeyopt ec_paramgen_curve:P-224"))
        expectRefusal("weak or unsupported key")
    }

    @Test func `pinned client certificates outlast the CA, and can be replaced`() throws {
        let pinned = try ca.issue("app").certificate
        try ca.write("ca.crt", from: ca.file, pinned)
        #expect(context.reload() == .replaced(closed: 0))
        for file in [pinned, try ca.issue("app").certificate] {
            try ca.write("ca.crt", from: file)
            #expect(context.reload() == .replaced(closed: 0))
        }
    }

    @Test func `a certificate is refused until its intermediate follows`() throws {
        let intermediate = try CertificateAuthority(below: ca)
        let pair = try intermediate.issue("node")
        try ca.install(pair)
        expectRefusal("no trusted CA verifies the certificate")
        try ca.write("node.crt", from: pair.certificate, intermediate.file)
        #expect(context.reload() == .replaced(closed: 0))
    }

    @Test func `a certificate of another CA is refused until the node knows that CA`() throws {
        let other = try CertificateAuthority()
        try ca.install(other.issue("node"))
        expectRefusal("no trusted CA verifies the certificate")
        try ca.write("ca.crt", from: ca.file, other.file)
        #expect(context.reload() == .replaced(closed: 0))
    }

    @Test func `a CA file that is only for clients does not restrict renewals`() throws {
        let clients = try CertificateAuthority()
        let other = try CertificateAuthority()
        try ca.write("ca.crt", from: clients.file)
        let context = try TLSContext(context.settings)
        try ca.install(other.issue("node"))
        #expect(context.reload() == .replaced(closed: 0))
    }

    @Test func `a CA file that would lock out all clients is refused`() throws {
        let expired = try CertificateAuthority(seconds: -100 ..< -10)
        try ca.write("ca.crt", from: expired.file)
        expectRefusal("the CA for client certificates")
    }

    @Test func `a renewal that is not valid yet says when it will be`() throws {
        try ca.install(ca.issue("node", seconds: 3_600..<7_200))
        expectRefusal("the certificate is not valid until 20")
        let wait = try #require(context.status.renewalValidFrom) - TLSContext.now
        #expect((3_000...3_600).contains(wait))
    }

    @Test func `anything replaces an expired certificate, but no fault is added to another`() throws
    {
        try ca.install(ca.issue("node", days: -1))
        let expired = try TLSContext(context.settings)
        try ca.install(ca.issue("node", names: "DNS:other"))
        #expect(expired.reload() == .replaced(closed: 0))
        try ca.install(ca.issue("node", names: "DNS:other"))
        #expect(expired.reload() == .replaced(closed: 0))
        try ca.install(ca.issue("node", days: -1))
        #expect("\(expired.reload())".contains("the certificate expired at"))
    }

    @Test func `an expired client certificate of the node does not replace a valid one`() throws {
        let other = try CertificateAuthority()
        let pair = try other.install(other.issue("node"))
        var settings = TLSSettings()
        settings.clientCertificateFile = pair.certificate
        settings.clientKeyFile = pair.key
        let context = try TLSContext(settings)
        try other.install(other.issue("node", days: -1))
        #expect("\(context.reload())".contains("the client certificate expired at"))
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
