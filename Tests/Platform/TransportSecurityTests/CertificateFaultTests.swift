import Foundation
import TestKit
import Testing
import TransportSecurity

@Suite struct CertificateFaultTests {
    private static let past = -100 ..< -10
    private let ca: CertificateAuthority

    init() throws { ca = try CertificateAuthority() }

    /// The faults of a node that starts with these files.
    private func faults(
        _ pair: CertificateAuthority.Pair, host: String = "localhost", trusting file: String? = nil,
        clients: TLSSettings.ClientAuthentication = .off, after seconds: Int64 = 0
    ) throws -> [CertificateFault.Kind] {
        var settings = TLSSettings(showing: pair, trusting: file, clients: clients)
        settings.announcedHosts = [host]
        return try TLSContext(settings).faults(at: TLSContext.now + seconds).map(\.kind)
    }

    @Test func `a certificate is rejected before and after its time`() throws {
        let pair = try ca.issue("node", seconds: 1_000..<2_000)
        #expect(try faults(pair) == [.validity])
        #expect(try faults(pair, after: 1_000) == [])
        #expect(try faults(pair, after: 2_000) == [.validity])
    }

    @Test(arguments: [
        ("DNS:*.nodes.svc.local", "ember-0.nodes.svc.local", true),
        ("DNS:*.svc.local", "ember-0.nodes.svc.local", false),
        ("DNS:proxy,DNS:db1.example", "DB1.example.", true),
        ("IP:10.0.0.1", "10.0.0.1", true), ("IP:fd00::1", "fd00:0::1", true),
        ("DNS:localhost", "127.0.0.1", false),
    ])
    func `a certificate must cover the announced host`(names: String, host: String, isSo: Bool)
        throws
    {
        #expect(try faults(ca.issue("node", names: names), host: host) == (isSo ? [] : [.name]))
    }

    @Test func `a certificate must also cover the host for clients`() throws {
        var settings = TLSSettings(showing: try ca.issue("node", names: "DNS:inner"))
        settings.announcedHosts = ["inner", "outer"]
        let faults = try TLSContext(settings).faults(at: TLSContext.now)
        #expect(faults.map(\.description) == ["the certificate is not valid for outer"])
    }

    @Test func `a certificate must allow a server to sign`() throws {
        #expect(try faults(ca.issue("node", purposes: "clientAuth")) == [.usage])
        #expect(try faults(ca.issue("node", keyUsage: "keyAgreement")) == [.usage])
        #expect(try faults(ca.issue("node", keyUsage: "digitalSignature")) == [])
    }

    @Test(arguments: [
        ("rsa:1024", false), ("rsa:2048", true), ("ec -pkeyopt ec_paramgen_curve:P-224", false),
        ("ec -pkeyopt ec_paramgen_curve:P-384", true), ("ed25519", true), ("ed448", false),
    ])
    func `a key must be one that clients accept`(key: String, isSo: Bool) throws {
        #expect(try faults(ca.issue("node", key: key)) == (isSo ? [] : [.key]))
    }

    @Test func `an expired certificate in the chain counts only if it is an issuer`() throws {
        let expired = try CertificateAuthority(below: ca, seconds: Self.past)
        for (issuer, expected) in [(expired, [CertificateFault.Kind.validity]), (ca, [])] {
            let pair = try ca.install(issuer.issue("node"))
            try ca.write("node.crt", from: pair.certificate, expired.file)
            #expect(try faults(pair) == expected)
        }
    }

    @Test func `an expired root counts if the node has it`() throws {
        let root = try CertificateAuthority(seconds: Self.past)
        let pair = try root.issue("node")
        #expect(try faults(pair, trusting: root.file) == [.validity])
        #expect(try faults(pair) == [])
    }

    @Test func `one valid CA for clients is enough, and it need not be the node's`() throws {
        let pair = try ca.issue("node")
        let expired = try CertificateAuthority(seconds: Self.past)
        let other = try CertificateAuthority()
        let both = try ca.write("both.crt", from: expired.file, other.file)
        #expect(try faults(pair, trusting: both, clients: .required) == [])
        #expect(try faults(pair, trusting: expired.file, clients: .required) == [.clientCA])
        #expect(try faults(pair, trusting: expired.file, clients: .off) == [])
    }

    @Test func `a client learns why it rejects a server`() throws {
        let other = try CertificateAuthority()
        func reason(_ pair: CertificateAuthority.Pair) throws -> String? {
            let chain = try String(contentsOfFile: pair.certificate, encoding: .utf8)
            return CertificateFault.ofServer(chain, host: "localhost", caFile: ca.file)?.description
        }
        #expect(try reason(ca.issue("node")) == nil)
        #expect(try reason(other.issue("node")) == "the certificate is signed by an unknown CA")
        #expect(
            try reason(ca.issue("node", names: "DNS:other"))
                == "the certificate is not valid for localhost")
        let early = try reason(ca.issue("node", seconds: 1_000..<2_000))
        #expect(early?.hasPrefix("the certificate is not valid until 20") == true)
    }
}
