import Glibc

/// The CA certificates that the operating system trusts.
///
/// GnuTLS and libcurl know only the path of the distribution that compiled them. The tarball takes
/// Debian's builds of both to other distributions, so we look for the file ourselves.
package enum SystemCAs {
    private static let knownFiles = [
        // Debian and Ubuntu
        "/etc/ssl/certs/ca-certificates.crt",
        // RHEL and Amazon Linux
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    ]

    /// The path of the PEM file, or nil if this machine has none of the known files.
    package static var file: String? { knownFiles.first { access($0, R_OK) == 0 } }
}
