/// A certificate in use. Of a chain or a bundle, the one that expires first.
package struct TLSCertificate: Hashable, Sendable {
    /// The names are those of Valkey's `INFO`.
    package enum Use: String, Sendable {
        case server
        case client
        case ca
    }

    package let use: Use
    /// In hexadecimal, as `openssl x509 -serial` prints it.
    package let serial: String
    /// Unix seconds.
    package let validFrom: Int64
    package let validUntil: Int64

    /// Whether less than two weeks are left, and less than a quarter of its lifetime. Tools renew a
    /// certificate when a third is left, also one that lasts a day.
    ///
    /// - Parameter now: Unix seconds.
    package func isAboutToExpire(at now: Int64) -> Bool {
        validUntil - now < min(14 * 86_400, (validUntil - validFrom) / 4)
    }
}

/// The certificates in use, and totals since the start.
package struct TLSStatus: Sendable {
    package var certificates: [TLSCertificate] = []
    /// Why the files on disk are not the ones in use; nil if they are.
    package var reloadFailure: TLSError?
    /// Unix seconds at which the files on disk become valid; nil unless they were refused for that.
    package var renewalValidFrom: Int64?
    /// Readings that have replaced the certificates.
    package var reloads = 0
    /// Clients that have sent something and have not completed their handshake.
    package var handshakeFailures = 0
}
