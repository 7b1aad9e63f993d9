// Why clients would reject a server's certificate. A node does not know which CAs its clients
// trust, so an unknown issuer alone is no fault here: its CA file may be for client certificates.

internal import HostSystem

/// A reason for which a TLS connection between a node and a client cannot be made.
package struct CertificateFault: Hashable, Sendable, CustomStringConvertible {
    package enum Kind: Hashable, Sendable {
        /// The certificate, or one of its issuers, has expired or is not valid yet.
        case validity
        case name
        /// Its extensions do not allow it to identify a TLS server.
        case usage
        /// Its key is too weak, or of a kind that TLS cannot use.
        case key
        /// No chain leads to a trusted CA.
        case issuer
        /// No CA for client certificates is valid, so the node rejects all of them.
        case clientCA
    }

    package let kind: Kind
    /// One clause.
    package let description: String
    /// Unix seconds at which the fault ends by itself; nil if it does not.
    var end: Int64?

    /// Why a client rejects a server; nil if it has no reason, or the chain cannot be read.
    ///
    /// - Parameters:
    ///   - chain: PEM, as the server has sent it.
    ///   - caFile: The CAs that the client trusts; nil for those of the system.
    package static func ofServer(_ chain: String, host: String, caFile: String?) -> Self? {
        guard let chain = try? Certificates(pem: chain) else { return nil }
        do throws(TLSError) {
            let files = try [caFile].compactMap { $0 }.map(PEMFile.init(_:))
            let cas = try files.map(Certificates.init)
            if let fault = chain.faults(asServer: [host], cas: cas, at: TLSContext.now).first {
                return fault
            }
            return try TrustList(files, withSystem: files.isEmpty)
                .refusal(of: chain, asClient: false)
                .map { Self(kind: .issuer, description: $0.description) }
        } catch {
            return Self(kind: .issuer, description: error.description)
        }
    }

    /// Why every server rejects the client certificate in this file; nil if no reason is known.
    package static func ofClient(file: String) -> Self? {
        (try? Certificates(PEMFile(file)))?.faultAsClient(at: TLSContext.now)
    }

    /// Nil if one of the certificates is valid. Otherwise it describes the one that lasts longest.
    ///
    /// - Parameter subject: What the description calls that certificate.
    static func unlessValid(
        _ certificates: [Certificate], at now: Int64, kind: Kind = .validity,
        subject: (Certificate) -> String
    ) -> Self? {
        guard !certificates.contains(where: { $0.isValid(at: now) }),
            let last = certificates.max(by: { $0.validUntil < $1.validUntil })
        else { return nil }
        let hasExpired = last.validUntil <= now
        let time = RFC3339.string(
            milliseconds: 1_000 * (hasExpired ? last.validUntil : last.validFrom))
        return Self(
            kind: kind,
            description:
                "\(subject(last)) \(hasExpired ? "expired at" : "is not valid until") \(time)",
            end: hasExpired ? nil : last.validFrom)
    }
}

extension Certificates {
    /// The faults of this chain that do not depend on whom a client trusts.
    ///
    /// - Parameters:
    ///   - hosts: The names or addresses that clients connect to; empty if none is known.
    ///   - cas: Certificates that may have issued the chain.
    func faults(asServer hosts: [String], cas: [Certificates], at now: Int64) -> [CertificateFault]
    {
        var faults = [
            CertificateFault.unlessValid([leaf], at: now) { _ in "the certificate" }
                ?? faultOfIssuers(among: all + cas.flatMap(\.all), at: now)
        ].compactMap { $0 }
        if let fault = faultOfNames(hosts) { faults.append(fault) }
        if !isForServers {
            faults.append(
                CertificateFault(
                    kind: .usage,
                    description: """
                        the certificate is not valid for use by servers, which need the key usages \
                        digitalSignature and serverAuth
                        """))
        }
        if !leaf.hasUsableKey {
            faults.append(
                CertificateFault(
                    kind: .key,
                    description: """
                        the certificate has a weak or unsupported key; use P-256, or RSA with at \
                        least 2048 bits
                        """))
        }
        return faults
    }

    func faultOfNames(_ hosts: [String]) -> CertificateFault? {
        guard let host = hosts.first(where: { !isFor(host: $0) }) else { return nil }
        return CertificateFault(
            kind: .name, description: "the certificate is not valid for \(host)")
    }

    func faultAsClient(at now: Int64) -> CertificateFault? {
        CertificateFault.unlessValid([leaf], at: now) { _ in "the client certificate" }
    }

    /// Follows the issuers upwards as far as they are known. Files often hold an expired CA beside
    /// its successor, so one valid issuer at each step is enough.
    private func faultOfIssuers(among known: [Certificate], at now: Int64) -> CertificateFault? {
        var subjects = [leaf]
        // The limit ends the walk if two CAs have signed each other.
        for _ in known {
            if subjects.isEmpty || subjects.contains(where: \.isSelfSigned) { break }
            let issuers = known.filter { issuer in subjects.contains { $0.isIssued(by: issuer) } }
            let fault = CertificateFault.unlessValid(issuers, at: now) {
                "the certificate's issuer '\($0.subject)'"
            }
            // Clients ignore an expired cross-signature if they trust a public root below it.
            if let fault { return TrustList.system?.trusts(server: self) == true ? nil : fault }
            subjects = issuers.filter { $0.isValid(at: now) }
        }
        return nil
    }
}
