internal import CGnuTLS
internal import Glibc

/// The rules for one session of GnuTLS: versions, certificates, and a limit for its input.
///
/// Confined to the thread of its connection. ``end()`` must be called before the session of GnuTLS
/// is freed.
package final class TLSSession {
    /// Who is at the other end.
    enum Peer {
        /// - Parameter close: Is called on any thread when its certificate is not trusted any more.
        case client(address: String, close: @Sendable () -> Void)
        /// Its certificate must be for one of the hosts.
        case server(hosts: [String])
    }

    /// TLS 1.2 and 1.3, with forward secrecy and authenticated encryption. Finite-field groups are
    /// left out, because an anonymous client could make the node compute in one of 8192 bits.
    private static let algorithms = """
        NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-CIPHER-ALL:+AES-128-GCM:+AES-256-GCM:\
        +CHACHA20-POLY1305:-KX-ALL:+ECDHE-ECDSA:+ECDHE-RSA:-GROUP-ALL:+GROUP-X25519:\
        +GROUP-SECP256R1:+GROUP-SECP384R1:+GROUP-SECP521R1
        """

    /// ``algorithms``, parsed once. Nothing changes it afterwards.
    private nonisolated(unsafe) static let priorities: gnutls_priority_t? = {
        var priorities: gnutls_priority_t?
        let code = gnutls_priority_init(&priorities, algorithms, nil)
        precondition(code >= 0, "\(TLSError("the algorithms of TLS", code: code))")
        return priorities
    }()

    /// Bytes that a client may send without a result: a record of 16 KiB with its overhead. GnuTLS
    /// alone would keep 16 MiB of one unfinished message.
    private static let clientInputLimit = 17 << 10
    /// A hello takes up to 2 KiB, and a certificate with a large key as much.
    private static let clientHandshakeLimit = 12 << 10
    /// Servers may list all their CAs.
    private static let serverInputLimit = 128 << 10

    let handle: gnutls_session_t
    private let context: TLSContext
    private let identity: Identity
    private let peer: Peer
    private var inputLimit: Int
    /// What the server may read on top of `inputLimit`, once the handshake is over.
    private var bufferByteCount = 0
    /// Bytes since the last result.
    private var inputCount = 0
    private var socket: Int32 = -1
    /// Why the session cannot go on, if that is known.
    var failure: TLSError?
    /// Whether the peer's certificate is verified. It counts only after the handshake.
    package private(set) var hasCertificate = false
    /// The user that a client's certificate names. It counts only after the handshake.
    package private(set) var certificateName: String?

    /// - Parameter admitsAnonymous: Whether a client completes the handshake without the
    ///   certificate that the settings require.
    init(
        _ handle: gnutls_session_t, with peer: Peer, _ context: TLSContext,
        admitsAnonymous: Bool = false
    ) throws(TLSError) {
        self.handle = handle
        self.context = context
        self.peer = peer
        switch peer {
        case .client:
            guard let server = context.credentials.server else {
                throw TLSError("no server certificate is configured")
            }
            identity = server
            inputLimit = Self.clientHandshakeLimit
            let request =
                switch context.settings.clientAuthentication {
                case .required: admitsAnonymous ? GNUTLS_CERT_REQUEST : GNUTLS_CERT_REQUIRE
                case .optional: GNUTLS_CERT_REQUEST
                case .off: GNUTLS_CERT_IGNORE
                }
            gnutls_certificate_server_set_request(handle, request)
        case .server(let hosts):
            identity = context.credentials.client
            inputLimit = Self.serverInputLimit
            // RFC 6066, section 3: addresses are not sent.
            if let name = hosts.first(where: Self.isName) {
                gnutls_server_name_set(handle, GNUTLS_NAME_DNS, name, name.utf8.count)
            }
        }
        try TLSError.check(gnutls_priority_set(handle, Self.priorities), "TLS")
        let credentials = UnsafeMutableRawPointer(identity.handle)
        try TLSError.check(
            gnutls_credentials_set(handle, GNUTLS_CRD_CERTIFICATE, credentials), "TLS")
        // The owner of the connection has the timer, and never waits inside GnuTLS.
        gnutls_handshake_set_timeout(handle, 0)
        gnutls_transport_set_pull_timeout_function(handle) { _, _ in 1 }
        gnutls_session_set_ptr(handle, Unmanaged.passUnretained(self).toOpaque())
        gnutls_session_set_verify_function(handle) {
            TLSSession.at(gnutls_session_get_ptr($0)).verifyPeer()
        }
    }

    /// Takes over a session that libmicrohttpd has made for a client, before its handshake. A
    /// client without a certificate gets through, for probes; see ``lacksRequiredCertificate``.
    ///
    /// - Parameters:
    ///   - bufferByteCount: What the server may read before it calls ``noteProgress()``.
    ///   - close: Is called on any thread when the client's certificate is not trusted any more.
    package convenience init(
        adopting session: UnsafeMutableRawPointer, on socket: Int32, of client: String,
        _ context: TLSContext, bufferByteCount: Int, close: @escaping @Sendable () -> Void
    ) throws(TLSError) {
        try self.init(
            OpaquePointer(session), with: .client(address: client, close: close), context,
            admitsAnonymous: true)
        self.socket = socket
        inputLimit = Self.clientInputLimit
        self.bufferByteCount = bufferByteCount
        // GnuTLS writes to the socket by itself, and finds it in the second pointer.
        gnutls_transport_set_ptr2(
            handle, Unmanaged.passUnretained(self).toOpaque(),
            UnsafeMutableRawPointer(bitPattern: Int(socket)))
        gnutls_transport_set_pull_function(handle) { TLSSession.at($0).receive($1, $2) }
    }

    package var lacksRequiredCertificate: Bool {
        context.settings.clientAuthentication == .required && !hasCertificate
    }

    /// Whether a server has answered a hello with its signature. These messages end that answer in
    /// TLS 1.3 and 1.2. A request for another hello does not count.
    var hasSigned: Bool {
        let last = gnutls_handshake_get_last_out(handle)
        return last == GNUTLS_HANDSHAKE_FINISHED || last == GNUTLS_HANDSHAKE_SERVER_HELLO_DONE
    }

    /// The input so far has had a result.
    package func noteProgress() {
        inputCount = 0
        inputLimit = max(inputLimit, Self.clientInputLimit)
    }

    /// Sends a short message before the connection is closed, if the socket takes it at once.
    package func sendLast(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes {
                gnutls_record_send(handle, $0.baseAddress, $0.count)
            }
            guard count > 0 else { return }
            rest = rest.dropFirst(count)
        }
    }

    /// The connection is over.
    ///
    /// - Parameter unreadByteCount: Bytes that have arrived, and that GnuTLS has not got.
    package func end(unreadByteCount: Int = 0) {
        guard case .client(let address, _) = peer else { return }
        if hasCertificate { context.forget(ObjectIdentifier(self)) }
        // A check of the port, which sends nothing, is no failure.
        guard inputCount + unreadByteCount > 0, !ember_tls_is_established(handle) else { return }
        context.noteFailure(
            of: address,
            failure ?? TLSError("the connection closed before the TLS handshake was completed"))
    }

    // MARK: Input

    /// Counts bytes that GnuTLS reads.
    ///
    /// - Returns: The count; -1 if it is too much, with the error set.
    func take(_ count: Int) -> Int {
        inputCount += count
        guard let error = excess(adding: 0) else { return count }
        failure = error
        gnutls_transport_set_errno(handle, EPROTO)
        return -1
    }

    /// The error for so many more bytes without a result; nil if they are within the limit.
    func excess(adding count: Int) -> TLSError? {
        guard inputCount + count > inputLimit else { return nil }
        let limit = inputLimit + (ember_tls_is_established(handle) ? bufferByteCount : 0)
        guard inputCount + count > limit else { return nil }
        return TLSError("a TLS message exceeds \(limit) bytes")
    }

    private func receive(_ bytes: UnsafeMutableRawPointer?, _ capacity: Int) -> Int {
        let count = recv(socket, bytes, capacity, 0)
        guard count < 0 else { return take(count) }
        gnutls_transport_set_errno(handle, errno)
        return -1
    }

    // MARK: Certificates

    /// - Returns: 0 to go on with the handshake.
    private func verifyPeer() -> Int32 {
        var count: UInt32 = 0
        let list = gnutls_certificate_get_peers(handle, &count)
        let chain = UnsafeBufferPointer(start: list, count: list == nil ? 0 : Int(count)).map {
            Array(UnsafeBufferPointer(start: $0.data, count: Int($0.size)))
        }
        do throws(TLSError) {
            switch peer {
            case .client(_, let close):
                // GnuTLS refuses a missing certificate by itself, where it is required.
                if chain.isEmpty { return 0 }
                certificateName = try context.admit(
                    ObjectIdentifier(self), chain: chain, close: close)
            case .server(let hosts):
                if chain.isEmpty { throw TLSError("the server sent no certificate") }
                let parsed = try Certificates(chain)
                if let refusal = context.credentials.refusal(ofServer: parsed, hosts: hosts) {
                    throw refusal
                }
            }
        } catch {
            failure = error
            return GNUTLS_E_CERTIFICATE_ERROR
        }
        hasCertificate = true
        return 0
    }

    private static func isName(_ host: String) -> Bool {
        !host.contains(":") && !host.allSatisfy { $0.isNumber || $0 == "." }
    }

    private static func at(_ pointer: UnsafeMutableRawPointer?) -> TLSSession {
        Unmanaged<TLSSession>.fromOpaque(pointer!).takeUnretainedValue()
    }
}
