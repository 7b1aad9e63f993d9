import ClusterService
import TestKit
import Testing
import TransportSecurity

@testable import ember_node

@Suite struct TLSSettingsTests {
    private let ca: CertificateAuthority
    private let files: String

    init() throws {
        ca = try CertificateAuthority()
        let pair = try ca.issue("node")
        files = "--tls-cert-file \(pair.certificate) --tls-key-file \(pair.key)"
    }

    private func read(_ line: String) -> SettingsReader {
        let arguments = "--data-dir /tmp/d \(line)".split(separator: " ").map(String.init)
        return SettingsReader(SettingSources(arguments: arguments, environment: []))
    }

    /// The ports are: RESP, a second one for TLS, HTTP, a second one for TLS, the bus.
    @Test(
        arguments: [
            ("--port 7001", [7001, nil, 8001, nil, 17001]),
            ("--tls-port 7101 --http-tls-port 443", [7101, nil, 443, nil, 17101]),
            ("--port 0 --tls-port 7101", [7101, nil, 8101, nil, 17101]),
            ("--port 7001 --tls-port 7101", [7001, 7101, 8001, nil, 17001]),
            ("--port 7001 --http-port 80 --http-tls-port 443", [7001, nil, 80, 443, 17001]),
            ("--port 0 --tls-port 0", [0, 0, 0, nil, 0]),
        ] as [(String, [Int?])])
    func `with a certificate, a port is plain only if both are given`(line: String, ports: [Int?]) {
        let reader = read("\(files) \(line)")
        let found = reader.settings
        #expect(reader.problems == [])
        #expect(
            [found.port, found.tlsPort, found.httpPort, found.httpTLSPort, found.busPort] == ports)
        #expect(found.hasPlainPort == (ports[1] != nil || ports[3] != nil))
    }

    @Test func `a CA makes client certificates required, unless it is said otherwise`() {
        let line = "\(files) --tls-ca-cert-file \(ca.file)"
        #expect(read(files).settings.tls.clientAuthentication == .off)
        #expect(read(line).settings.tls.clientAuthentication == .required)
        for word in ["no", "False"] {
            let tls = read(line + " --tls-auth-clients \(word)").settings.tls
            #expect(tls.clientAuthentication == .off)
        }
    }

    @Test func `settings that would protect nothing are refused`() {
        for (line, problem) in [
            ("--tls-port 7101", "--tls-port: requires --tls-cert-file"),
            ("\(files) --tls-auth-clients yes", "--tls-auth-clients: requires --tls-ca-cert-file"),
            ("\(files) --tls-auth-clients-user CN", "--tls-auth-clients-user: requires"),
            ("\(files) --port 7001 --tls-port 8001", "--http-port and --tls-port are both 8001"),
            ("--tls-cert-file /none", "TLS: /none: No such file"),
            ("\(files) --tls-key-file \(ca.root.key)", "does not match the certificate"),
        ] {
            #expect(read(line).problems.map { $0.contains(problem) } == [true], "\(line)")
        }
        #expect(read(files).warnings.contains { $0.contains("--cluster-secret-file") })
    }

    @Test func `a certificate near its end, and files that are not used, are reported`() throws {
        let context = try TLSContext(ca.nodeSettings())
        let end = context.status.certificates[0].validUntil
        func message(at now: Int64) -> String? {
            let condition = CertificateWatch.condition(context.status, at: now)
            return condition.isWell ? nil : condition.message
        }
        #expect(message(at: end - 20 * 86_400) == nil)
        #expect(message(at: end - 5 * 86_400) == "the server certificate expires in 5 days")
        #expect(message(at: end) == "the server certificate has expired")
        try ca.write("node.key", from: ca.root.key)
        context.reload()
        #expect(message(at: TLSContext.now)?.hasPrefix("cannot reload the certificates") == true)
    }
}
