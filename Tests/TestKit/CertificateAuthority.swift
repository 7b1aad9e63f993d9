import Foundation

/// A CA for one test, made with `openssl`. Its files are removed with it.
package final class CertificateAuthority: Sendable {
    /// The paths of a certificate and its key.
    package struct Pair: Sendable {
        package let certificate: String
        package let key: String
    }

    package static let defaultKey = "ec -pkeyopt ec_paramgen_curve:P-256"

    private let directory: TemporaryDirectory
    package var folder: String { directory.path }
    package let root: Pair
    /// The path of the certificate that peers must trust.
    package var file: String { root.certificate }

    /// - Parameters:
    ///   - parent: Makes this an intermediate CA.
    ///   - seconds: When it is valid, counted from now. By default for a year.
    package init(below parent: CertificateAuthority? = nil, seconds: Range<Int>? = nil) throws {
        directory = try TemporaryDirectory()
        root = try Self.make(
            UUID().uuidString, in: directory.path, by: parent?.root, days: 365, seconds: seconds,
            ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"])
    }

    /// - Parameters:
    ///   - name: The common name.
    ///   - names: The alternative names, as `openssl` writes them.
    ///   - days: -1 for a certificate that has expired.
    ///   - seconds: When it is valid, counted from now. It replaces `days`.
    ///   - key: The arguments of `openssl req -newkey`.
    package func issue(
        _ name: String, names: String = "DNS:localhost,IP:127.0.0.1",
        purposes: String = "serverAuth,clientAuth", days: Int = 90, seconds: Range<Int>? = nil,
        keyUsage: String? = nil, key: String = defaultKey
    ) throws -> Pair {
        try Self.make(
            name, in: folder, by: root, days: days, seconds: seconds, key: key,
            ["subjectAltName=\(names)", "extendedKeyUsage=\(purposes)"]
                + (keyUsage.map { ["keyUsage=critical,\($0)"] } ?? []))
    }

    /// Writes a file of this folder that has the texts of the sources, and returns its path.
    @discardableResult
    package func write(_ name: String, from sources: String...) throws -> String {
        let text = try sources.map { try String(contentsOfFile: $0, encoding: .utf8) }.joined()
        try text.write(toFile: "\(folder)/\(name)", atomically: true, encoding: .utf8)
        return "\(folder)/\(name)"
    }

    private static func make(
        _ name: String, in folder: String, by issuer: Pair?, days: Int, seconds: Range<Int>?,
        key: String = defaultKey, _ extensions: [String]
    ) throws -> Pair {
        let stem = "\(folder)/\(UUID().uuidString)"
        let pair = Pair(certificate: stem + ".crt", key: stem + ".key")
        try extensions.joined(separator: "\n")
            .write(toFile: stem + ".ext", atomically: true, encoding: .utf8)
        try openssl(
            "req -new -nodes -newkey \(key)".split(separator: " ").map(String.init)
                + ["-subj", "/CN=\(name)", "-keyout", pair.key, "-out", stem + ".csr"])
        // A newer `openssl x509` refuses a negative number of days.
        let expired: Range<Int>? = days < 0 ? (days - 1) * 86_400..<days * 86_400 : nil
        if let seconds = seconds ?? expired {
            try sign(stem, by: issuer, seconds: seconds)
            return pair
        }
        let signer =
            issuer.map { ["-CA", $0.certificate, "-CAkey", $0.key] } ?? ["-key", pair.key]
        try openssl(
            [
                "x509", "-req", "-in", stem + ".csr", "-days", "\(days)", "-extfile", stem + ".ext",
                "-out", pair.certificate,
            ] + signer)
        return pair
    }

    /// Only `openssl ca` takes exact times, and it needs a database.
    private static func sign(_ stem: String, by issuer: Pair?, seconds: Range<Int>) throws {
        let configuration = """
            [own]
            database = \(stem).db
            new_certs_dir = \(URL(filePath: stem).deletingLastPathComponent().path)
            rand_serial = yes
            policy = names
            [names]
            commonName = supplied
            """
        try configuration.write(toFile: stem + ".cnf", atomically: true, encoding: .utf8)
        try Data().write(to: URL(filePath: stem + ".db"))
        func time(_ offset: Int) -> String {
            Date(timeIntervalSinceNow: Double(offset)).ISO8601Format().filter(\.isNumber) + "Z"
        }
        let signer =
            issuer.map { ["-cert", $0.certificate, "-keyfile", $0.key] }
            ?? ["-selfsign", "-keyfile", stem + ".key"]
        try openssl(
            [
                "ca", "-batch", "-notext", "-config", stem + ".cnf", "-name", "own", "-md",
                "sha256",
                "-in", stem + ".csr", "-extfile", stem + ".ext",
                "-out", stem + ".crt", "-startdate", time(seconds.lowerBound),
                "-enddate", time(seconds.upperBound),
            ] + signer)
    }

    private static func openssl(_ arguments: [String]) throws {
        let (status, text) = try Tool(["openssl"] + arguments).finish()
        guard status == 0 else { throw TestFailure("openssl \(arguments[0]): \(text)") }
    }
}
