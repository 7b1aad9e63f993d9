internal import CMicrohttpd

/// What is known of a request before its body is read. It is valid only during the call that gets
/// it.
package struct HTTPRequestHead {
    package let method: HTTPMethod
    /// Not decoded, without the query.
    package let path: String
    /// The path template of the endpoint.
    package let template: String
    package let host: String?
    package let origin: String?
    /// The credentials of `Authorization: Bearer`, in the connection's own memory.
    package let bearerToken: UnsafeRawBufferPointer?
    /// The user that the client's verified certificate names.
    package let certificateName: String?
    /// The request needs a client certificate, and has none. The server refuses it in any case.
    package let lacksCertificate: Bool
    let connection: OpaquePointer

    package var clientAddress: PeerAddress { PeerAddress(ember_mhd_client_address(connection)) }
}

/// The application's verdict on an ``HTTPRequestHead``.
package enum HTTPAdmission {
    /// The value reaches the handler as ``HTTPRequest/identity``.
    case granted((any Sendable)?)
    case refused(HTTPRefusal)
}

/// Says why a request that waits or streams must end now; nil while it may go on.
package typealias HTTPRevocation = @Sendable () -> HTTPRefusal?
