internal import CGnuTLS

/// Why a file or a connection cannot be used: one clause for the operator.
package struct TLSError: Error, Hashable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }

    /// - Parameter code: A negative result of GnuTLS.
    init(_ subject: String, code: Int32) {
        let reason = String(cString: gnutls_strerror(code))
        description = "\(subject): \(reason.hasSuffix(".") ? reason.dropLast() : reason[...])"
    }

    /// Throws if the result of GnuTLS is negative.
    static func check(_ code: Int32, _ subject: @autoclosure () -> String) throws(TLSError) {
        if code < 0 { throw TLSError(subject(), code: code) }
    }
}
