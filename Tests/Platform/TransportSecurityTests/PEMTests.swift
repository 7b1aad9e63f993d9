import Foundation
import TestKit
import Testing

@testable import TransportSecurity

@Suite struct PEMTests {
    private let ca: CertificateAuthority
    private let pair: CertificateAuthority.Pair

    init() throws {
        ca = try CertificateAuthority()
        pair = try ca.issue("node")
    }

    private func text(_ path: String) throws -> String {
        try String(contentsOfFile: path, encoding: .utf8)
    }

    private func save(_ bytes: some Sequence<UInt8>) throws -> String {
        let path = "\(ca.folder)/\(UUID().uuidString)"
        try Data(bytes).write(to: URL(filePath: path))
        return path
    }

    /// Returns the path of the output.
    private func openssl(_ command: String) throws -> String {
        let path = try save([])
        let words = "openssl \(command) -out \(path)".split(separator: " ").map(String.init)
        let result = try Tool(words).finish()
        try #require(result.status == 0, "\(result.text)")
        return path
    }

    private func trusts(_ path: String, asClient: Bool) throws -> Bool {
        try TrustList([PEMFile(path)], forClients: asClient)
            .refusal(of: Certificates(PEMFile(pair.certificate)), asClient: asClient) == nil
    }

    private func refusal(certificate: String, key: String) throws -> String {
        try #require(throws: TLSError.self) {
            try CurlFiles(caFile: nil, certificateFile: certificate, keyFile: key)
        }.description
    }

    @Test func `nothing around the blocks changes the certificates or the key`() throws {
        let leaf = try text(pair.certificate)
        let root = try text(ca.file)
        let key = try text(pair.key)
        let clean = try Certificates(pem: leaf + root)
        let disabled = root.split(separator: "\n").map { "# \($0)\n" }.joined()
        let parameters = try text(openssl("ecparam -name prime256v1"))
        let group = try text(openssl("genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048"))
        let fillers = [
            "# ---------- our root ----------\n", "----------\n", "\u{FEFF}", "\n \t\n", disabled,
            "-----BEGIN of our part\n", parameters, group,
        ]
        let latin1 = Array("Bag Attributes\n    friendlyName: M".utf8) + [0xFC, 0x0A]
        for filler in fillers.map({ Array($0.utf8) }) + [latin1] {
            for end in ["\n", "\r\n"] {
                let bytes = [key, leaf, root].flatMap { filler + $0.utf8 } + filler
                let path = try save(bytes.flatMap { $0 == 0x0A ? Array(end.utf8) : [$0] })
                let identity = try Identity((PEMFile(path), PEMFile(path)), as: .server)
                #expect(identity.chain?.isSame(as: clean) == true)
            }
        }
    }

    @Test(arguments: [
        ("-trustout", true, true), ("-addtrust serverAuth -setalias root", true, false),
        ("-addtrust clientAuth", false, true), ("-addreject serverAuth", false, true),
        ("-addtrust anyExtendedKeyUsage", true, true), ("-addtrust emailProtection", false, false),
    ])
    func `a trusted certificate is trusted for the uses that it names`(
        options: String, servers: Bool, clients: Bool
    ) throws {
        let path = try openssl("x509 -in \(ca.file) \(options)")
        #expect(try text(path).contains("BEGIN TRUSTED CERTIFICATE"))
        #expect(try trusts(path, asClient: false) == servers)
        #expect(try trusts(path, asClient: true) == clients)
        let copy = try text(CurlFiles.authorities(in: path))
        #expect(try copy == (servers ? text(ca.file) : ""))
    }

    @Test func `a plain copy does not restore the trust in a rejected CA`() throws {
        let rejected = try text(openssl("x509 -in \(ca.file) -addreject serverAuth"))
        let plain = try text(ca.file).replacing("\n", with: "\r\n")
        for bundle in [rejected + plain, plain + rejected] {
            let path = try save(bundle.utf8)
            #expect(try !trusts(path, asClient: false))
            let error = try #require(throws: TLSError.self) {
                try CurlFiles(caFile: path, certificateFile: nil, keyFile: nil)
            }
            #expect(error.description.contains("the trust settings in \(path) allow no CA"))
        }
    }

    @Test func `libcurl gets a plain file itself, and follows a file that is replaced`() throws {
        #expect(CurlFiles.authorities(in: ca.file) == ca.file)
        let path = try openssl("x509 -in \(ca.file) -trustout")
        #expect(try text(CurlFiles.authorities(in: path)) == text(ca.file))
        try ("# new\n" + text(pair.certificate)).write(
            toFile: path, atomically: true, encoding: .utf8)
        #expect(try text(CurlFiles.authorities(in: path)) == text(pair.certificate))
    }

    @Test func `a chain with its leaf last names the order`() throws {
        let chain = try ca.write("chain", from: ca.file, pair.certificate)
        let message = try refusal(certificate: chain, key: pair.key)
        #expect(message.contains("\(chain) are in the wrong order"))
        #expect(message.contains("certificate 2"))
    }

    @Test func `a wrong or encrypted key is named`() throws {
        let wrong = try refusal(certificate: pair.certificate, key: ca.root.key)
        #expect(wrong.contains("\(ca.root.key) does not match"))
        for tool in ["pkey", "ec"] {
            let key = try openssl("\(tool) -in \(pair.key) -aes256 -passout pass:secret")
            let message = try refusal(certificate: pair.certificate, key: key)
            #expect(message.contains("\(key) contains no private key that can be read without a"))
        }
    }

    @Test func `a file that is cut inside a block, or is UTF-16, is refused`() throws {
        let root = Array(try text(ca.file).utf8)
        for count in 6..<root.count - 1 {
            #expect(PEMBlock.all(in: root + root.prefix(count)) == nil, "\(count) bytes")
        }
        #expect(PEMBlock.all(in: root.dropFirst(40) + root) == nil)
        let wide = try save([0xFF, 0xFE] + root.flatMap { [$0, 0] })
        #expect(try refusal(certificate: wide, key: pair.key).contains("save it as UTF-8"))
    }
}
