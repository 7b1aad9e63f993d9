internal import CGnuTLS

/// Why a file or a connection cannot be used: one clause for the operator.
package struct TLSError: Error, Hashable, CustomStringConvertible {
    /// The failures that a setting of this process can fix.
    package enum Cause: Sendable {
        /// No trusted CA has signed the peer's certificate.
        case unknownCA
        /// The server has asked for a certificate, and has not got one that it accepts.
        case clientCertificate
        case other
    }

    package let description: String
    package let cause: Cause

    init(_ description: String, cause: Cause = .other) {
        self.description = description
        self.cause = cause
    }

    /// - Parameter code: A negative result of GnuTLS.
    init(_ subject: String, code: Int32) {
        cause = .other
        let reason = String(cString: gnutls_strerror(code))
        description = "\(subject): \(reason.hasSuffix(".") ? reason.dropLast() : reason[...])"
    }

    /// Throws if the result of GnuTLS is negative.
    static func check(_ code: Int32, _ subject: @autoclosure () -> String) throws(TLSError) {
        if code < 0 { throw TLSError(subject(), code: code) }
    }
}
