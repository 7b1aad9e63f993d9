import CGnuTLS
import Glibc

/// A new self-signed certificate for `localhost` and `127.0.0.1`. It is no CA, so a client
/// that trusts it trusts nothing else.
struct LoopbackCertificate {
    private static let lifetimeSeconds = 10 * 365 * 86_400

    /// Both in PEM.
    let certificate: String
    let key: String

    init() throws {
        var key: gnutls_x509_privkey_t?
        try Self.check(gnutls_x509_privkey_init(&key))
        defer { gnutls_x509_privkey_deinit(key) }
        try Self.check(gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, 256, 0))
        var certificate: gnutls_x509_crt_t?
        try Self.check(gnutls_x509_crt_init(&certificate))
        defer { gnutls_x509_crt_deinit(certificate) }
        try Self.describe(certificate)
        try Self.check(gnutls_x509_crt_set_key(certificate, key))
        try Self.check(gnutls_x509_crt_sign2(certificate, certificate, key, GNUTLS_DIG_SHA256, 0))
        self.certificate = try Self.exported {
            gnutls_x509_crt_export2(certificate, GNUTLS_X509_FMT_PEM, $0)
        }
        self.key = try Self.exported { gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, $0) }
    }

    private static func describe(_ certificate: gnutls_x509_crt_t?) throws {
        let serial = [1] + (0..<15).map { _ in UInt8.random(in: 0 ... .max) }
        try check(gnutls_x509_crt_set_version(certificate, 3))
        try check(gnutls_x509_crt_set_serial(certificate, serial, serial.count))
        try check(gnutls_x509_crt_set_dn(certificate, "CN=ember-cluster dev", nil))
        try check(gnutls_x509_crt_set_activation_time(certificate, time(nil) - 3_600))
        try check(gnutls_x509_crt_set_expiration_time(certificate, time(nil) + lifetimeSeconds))
        try check(gnutls_x509_crt_set_basic_constraints(certificate, 0, -1))
        let names: [(gnutls_x509_subject_alt_name_t, [UInt8])] = [
            (GNUTLS_SAN_DNSNAME, Array("localhost".utf8)), (GNUTLS_SAN_IPADDRESS, [127, 0, 0, 1]),
        ]
        for (type, name) in names {
            try check(
                gnutls_x509_crt_set_subject_alt_name(
                    certificate, type, name, UInt32(name.count), UInt32(GNUTLS_FSAN_APPEND)))
        }
    }

    private static func exported(
        _ export: (UnsafeMutablePointer<gnutls_datum_t>) -> Int32
    ) throws -> String {
        var datum = gnutls_datum_t()
        try check(export(&datum))
        defer { ember_tls_free(datum.data) }
        return String(
            decoding: UnsafeBufferPointer(start: datum.data, count: Int(datum.size)), as: UTF8.self)
    }

    private static func check(_ code: Int32) throws {
        guard code < 0 else { return }
        throw CommandError("cannot create a certificate: \(String(cString: gnutls_strerror(code)))")
    }
}
