import CCurl
import Glibc

/// Who the client is, and whom it trusts.
struct Credentials: Hashable, Sendable {
    var token: String?
    /// Paths of PEM files. Without `caFile`, the system's authorities are trusted.
    var caFile: String?
    var certFile: String?
    var keyFile: String?
}

/// A request that has got no complete reply.
struct TransportError: Error {
    var reason: String
    /// The node may have acted on the request.
    var wasSent: Bool
    /// TLS has failed. Another attempt would fail in the same way.
    var isAboutTLS: Bool
    /// The time was over before the host name had an address.
    var isAboutLookup = false
    /// The node has not got the request, because it is no member of the cluster.
    var isOfOtherCluster = false
}

/// Receives the body of a successful reply piece by piece.
struct Download {
    /// Gets the status and the headers, before the first piece.
    var begin: (APIResponse) throws -> Void
    var receive: (UnsafeRawBufferPointer) throws -> Void
}

/// A handle of libcurl, which keeps its connections open between requests.
///
/// One thread uses it at a time: `APIClient` takes it out of its pool for a request.
final class HTTPConnection: @unchecked Sendable {
    /// A node that is up accepts a connection well within this time, also across the world.
    private static let connectTimeout = Duration.seconds(3)
    /// A resolver whose first name server is down takes 5 or 10 s.
    private static let slowLookupTime = Duration.seconds(15)
    /// The message of libcurl when its time ends within the look-up. It has no code for that.
    private static let lookupTimeoutPrefix = "Resolving timed out"
    /// Large pieces save system calls in a backup.
    private static let streamBufferSize = 512 << 10

    private let curl: UnsafeMutableRawPointer
    /// The limits of libcurl include the look-up of the name. They grow by this once one was slow.
    private var lookupTime = Duration.zero

    init() {
        guard let handle = ember_curl_open() else {
            let line = "emberctl: libcurl is missing; install libcurl3-gnutls\n"
            _ = write(STDERR_FILENO, line, line.utf8.count)
            exit(EXIT_FAILURE)
        }
        curl = handle
    }

    deinit { ember_curl_close(curl) }

    /// Makes one attempt, and returns the reply whatever its status.
    ///
    /// - Throws: `TransportError`, the error of a callback, or `CommandError` after Ctrl-C.
    func perform(
        _ request: APIRequest, at endpoint: Endpoint, as credentials: Credentials,
        download: Download?
    ) throws -> APIResponse {
        do {
            return try transfer(request, at: endpoint, as: credentials, download: download)
        } catch let error as TransportError where error.isAboutLookup && lookupTime == .zero {
            lookupTime = Self.slowLookupTime
            return try transfer(request, at: endpoint, as: credentials, download: download)
        }
    }

    private func transfer(
        _ request: APIRequest, at endpoint: Endpoint, as credentials: Credentials,
        download: Download?
    ) throws -> APIResponse {
        var request = request
        request.timeout += lookupTime
        let transfer = Transfer(curl, request, to: endpoint, download: download)
        let message = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))
        message.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
        let headers = Self.headerList(of: request, token: credentials.token)
        defer {
            ember_curl_reset(curl)
            ember_curl_free_list(headers)
            message.deallocate()
        }
        ember_curl_set_pointer(curl, CURLOPT_ERRORBUFFER, message)
        ember_curl_set_pointer(curl, CURLOPT_HTTPHEADER, headers)
        setTarget(request, at: endpoint, as: credentials)
        setTimeout(request.timeout, isStream: download != nil || request.upload != nil)
        setCallbacks(transfer)

        let code = withExtendedLifetime(transfer) { ember_curl_perform(curl) }
        try Interrupt.check()
        if let error = transfer.error { throw error }
        guard code == CURLE_OK else { throw failure(code, message: String(cString: message)) }
        try transfer.beginBody()
        return transfer.response
    }

    private static func headerList(
        of request: APIRequest, token: String?
    ) -> UnsafeMutablePointer<curl_slist>? {
        // An empty `Expect` keeps libcurl from waiting for "100 Continue".
        var headers = ["User-Agent": "emberctl", "Expect": ""]
        if request.method != "GET" {
            let json = request.body == nil ? "" : "application/json"
            headers["Content-Type"] = request.upload?.contentType ?? json
        }
        headers["Authorization"] = token.map { "Bearer \($0)" }
        headers.merge(request.headers) { _, own in own }
        var list: UnsafeMutablePointer<curl_slist>?
        for (name, value) in headers {
            let line = "\(name): \(value)".utf8.map { $0 < 0x20 ? 0x20 : $0 }
            list = ember_curl_append(list, String(decoding: line, as: UTF8.self))
        }
        return list
    }

    private func setTarget(_ request: APIRequest, at endpoint: Endpoint, as own: Credentials) {
        ember_curl_set_string(curl, CURLOPT_URL, "\(endpoint)\(request.target)")
        ember_curl_set_long(curl, CURLOPT_PATH_AS_IS, 1)
        if endpoint.isLoopback { ember_curl_set_string(curl, CURLOPT_NOPROXY, "*") }
        if let file = own.caFile {
            ember_curl_set_string(curl, CURLOPT_CAINFO, file)
            // The system's authorities must not count too, and reading them takes long.
            ember_curl_set_pointer(curl, CURLOPT_CAPATH, nil)
        }
        if let file = own.certFile {
            ember_curl_set_string(curl, CURLOPT_SSLCERT, file)
            ember_curl_set_string(curl, CURLOPT_SSLKEY, own.keyFile ?? file)
        }
        guard request.method != "GET" else { return }
        ember_curl_set_long(curl, CURLOPT_POST, 1)
        ember_curl_set_string(curl, CURLOPT_CUSTOMREQUEST, request.method)
        let length = request.upload?.length ?? request.body?.count ?? 0
        ember_curl_set_offset(curl, CURLOPT_POSTFIELDSIZE_LARGE, length)
        guard request.upload == nil else { return }
        let json = String(decoding: request.body ?? [], as: UTF8.self)
        ember_curl_set_string(curl, CURLOPT_COPYPOSTFIELDS, json)
    }

    private func setTimeout(_ timeout: Duration, isStream: Bool) {
        let milliseconds = max(timeout.milliseconds, 1)
        ember_curl_set_long(curl, CURLOPT_NOSIGNAL, 1)
        ember_curl_set_long(curl, CURLOPT_TCP_KEEPALIVE, 1)
        ember_curl_set_long(
            curl, CURLOPT_CONNECTTIMEOUT_MS, (Self.connectTimeout + lookupTime).milliseconds)
        guard isStream else { return ember_curl_set_long(curl, CURLOPT_TIMEOUT_MS, milliseconds) }
        ember_curl_set_long(curl, CURLOPT_BUFFERSIZE, Self.streamBufferSize)
        ember_curl_set_long(curl, CURLOPT_UPLOAD_BUFFERSIZE, Self.streamBufferSize)
    }

    private func setCallbacks(_ transfer: Transfer) {
        let pointer = Unmanaged.passUnretained(transfer).toOpaque()
        for option in [CURLOPT_HEADERDATA, CURLOPT_WRITEDATA, CURLOPT_READDATA] {
            ember_curl_set_pointer(curl, option, pointer)
        }
        ember_curl_set_callback(curl, CURLOPT_HEADERFUNCTION) { bytes, _, count, pointer in
            Transfer.at(pointer).receiveHeader(UnsafeRawBufferPointer(start: bytes, count: count))
        }
        ember_curl_set_callback(curl, CURLOPT_WRITEFUNCTION) { bytes, _, count, pointer in
            Transfer.at(pointer).receive(UnsafeRawBufferPointer(start: bytes, count: count))
        }
        ember_curl_set_callback(curl, CURLOPT_READFUNCTION) { bytes, _, count, pointer in
            Transfer.at(pointer).fill(UnsafeMutableRawBufferPointer(start: bytes, count: count))
        }
        ember_curl_set_long(curl, CURLOPT_NOPROGRESS, 0)
        ember_curl_set_pointer(curl, CURLOPT_XFERINFODATA, pointer)
        ember_curl_set_progress(curl) { pointer, _, _, _, _ in
            Interrupt.isPending || Transfer.at(pointer).hasStalled ? 1 : 0
        }
    }

    private func failure(_ code: CURLcode, message: String) -> TransportError {
        let aboutTLS = [
            CURLE_SSL_CONNECT_ERROR, CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CERTPROBLEM,
            CURLE_SSL_CACERT_BADFILE,
        ]
        var reason = message.isEmpty ? String(cString: ember_curl_describe(code)) : message
        let systemError = Int32(ember_curl_get_long(curl, CURLINFO_OS_ERRNO))
        let isAboutLookup = message.hasPrefix(Self.lookupTimeoutPrefix)
        if isAboutLookup {
            reason = "DNS has not answered in time"
        } else if code == CURLE_COULDNT_CONNECT, systemError != 0 {
            reason = String(cString: strerror(systemError))
        } else if code == CURLE_OPERATION_TIMEDOUT || code == CURLE_ABORTED_BY_CALLBACK {
            reason = "No answer in time"
        }
        return TransportError(
            reason: reason, wasSent: ember_curl_get_long(curl, CURLINFO_REQUEST_SIZE) > 0,
            isAboutTLS: aboutTLS.contains(code), isAboutLookup: isAboutLookup)
    }
}

/// The state of one attempt, which the callbacks of libcurl share.
private final class Transfer {
    /// `CURL_READFUNC_ABORT`.
    private static let abortUpload = 0x1000_0000

    private(set) var response: APIResponse
    /// What a callback has thrown.
    private(set) var error: (any Error)?
    private let curl: UnsafeMutableRawPointer
    private let request: APIRequest
    private let download: Download?
    private var sentCount = 0
    private var lastActivity = ContinuousClock.now

    init(
        _ curl: UnsafeMutableRawPointer, _ request: APIRequest, to endpoint: Endpoint,
        download: Download?
    ) {
        self.curl = curl
        self.request = request
        self.download = download
        response = APIResponse(endpoint: endpoint)
    }

    static func at(_ pointer: UnsafeMutableRawPointer?) -> Transfer {
        guard let pointer else { preconditionFailure("a callback without its transfer") }
        return Unmanaged<Transfer>.fromOpaque(pointer).takeUnretainedValue()
    }

    var hasStalled: Bool { ContinuousClock.now - lastActivity > request.timeout }

    func receiveHeader(_ bytes: UnsafeRawBufferPointer) -> Int {
        lastActivity = .now
        guard let colon = bytes.firstIndex(of: UInt8(ascii: ":")) else { return bytes.count }
        let name = String(decoding: bytes[..<colon], as: UTF8.self).lowercased()
        let value = bytes[(colon + 1)...].drop { $0 == 0x20 }.prefix { $0 != 0x0D && $0 != 0x0A }
        response.headers[name] = String(decoding: value, as: UTF8.self)
        return bytes.count
    }

    /// Takes the status when the headers are complete. Only the first call does something.
    func beginBody() throws {
        guard response.status == 0 else { return }
        response.status = ember_curl_get_long(curl, CURLINFO_RESPONSE_CODE)
        if response.isSuccess { try download?.begin(response) }
    }

    func receive(_ bytes: UnsafeRawBufferPointer) -> Int {
        defer { lastActivity = .now }
        do {
            try beginBody()
            if let download, response.isSuccess {
                try download.receive(bytes)
            } else if response.body.count < APIResponse.sizeLimit {
                response.body.append(contentsOf: bytes)
            } else {
                throw CommandError("the reply of \(response.endpoint) is too large")
            }
            return bytes.count
        } catch {
            self.error = error
            return -1
        }
    }

    func fill(_ buffer: UnsafeMutableRawBufferPointer) -> Int {
        defer { lastActivity = .now }
        do {
            guard let upload = request.upload, sentCount < upload.length else { return 0 }
            let room = buffer[..<min(buffer.count, upload.length - sentCount)]
            let count = try upload.read(sentCount, UnsafeMutableRawBufferPointer(rebasing: room))
            sentCount += count
            return count
        } catch {
            self.error = error
            return Self.abortUpload
        }
    }
}
