import CCurl
import EmberCluster
import Glibc
import HostSystem

/// One attempt of a request: its options, and the state that the callbacks of libcurl share.
final class Transfer {
    private static let headerByteLimit = 64 << 10
    /// The message of libcurl for a timeout during the DNS lookup. It has no code for that.
    private static let lookupTimeoutPrefix = "Resolving timed out"

    private let request: HTTPRequest
    private let curl: UnsafeMutableRawPointer
    private let receiver: HTTPReceiver?
    private let isCancelled: () -> Bool
    private var reply = HTTPReply()
    private var receiverError: (any Error)?
    private var sendCount = 0
    private var sentByteCount = 0
    private var headerByteCount = 0
    private var lastActivity = ContinuousClock.now

    init(
        _ request: HTTPRequest, on curl: UnsafeMutableRawPointer, receiver: HTTPReceiver?,
        isCancelled: @escaping () -> Bool
    ) {
        self.request = request
        self.curl = curl
        self.receiver = receiver
        self.isCancelled = isCancelled
    }

    /// Blocks until the request has ended. The handle can then be used for another transfer.
    func run() throws(HTTPFailure) -> HTTPReply {
        let message = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))
        message.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
        let headers = makeHeaderList()
        defer {
            ember_curl_reset(curl)
            ember_curl_free_list(headers)
            message.deallocate()
        }
        ember_curl_set_pointer(curl, CURLOPT_ERRORBUFFER, message)
        ember_curl_set_pointer(curl, CURLOPT_HTTPHEADER, headers)
        setOptions()
        setCredentials()
        setCallbacks()
        let code = send()
        if code == CURLE_OK {
            // No callback has done this for a reply without a body.
            do { try beginBody() } catch { receiverError = error }
        }
        guard code == CURLE_OK, receiverError == nil else {
            throw failure(code, detail: String(cString: message))
        }
        // libcurl itself repeats a request on a new connection, if a kept one closes.
        reply.isRepeat = sendCount > 1
        if request.recordsServerChain { reply.serverChain = serverChain }
        return reply
    }

    /// libcurl describes each certificate as a list of `name:value`.
    private var serverChain: String {
        guard let chain = ember_curl_get_certificates(curl)?.pointee else { return "" }
        return UnsafeBufferPointer(start: chain.certinfo, count: Int(chain.num_of_certs))
            .compactMap { $0 }
            .flatMap { sequence(first: $0) { $0.pointee.next } }
            .map { String(cString: $0.pointee.data) }
            .filter { $0.hasPrefix("Cert:") }
            .map { $0.dropFirst("Cert:".count) }.joined(separator: "\n")
    }

    private func send() -> CURLcode {
        guard let body = request.body else { return ember_curl_perform(curl) }
        ember_curl_set_offset(curl, CURLOPT_POSTFIELDSIZE_LARGE, body.count)
        // An empty array may have no address, and libcurl would then read the standard input.
        let storage: [UInt8] = body.isEmpty ? [0] : body
        return storage.withUnsafeBytes { bytes in
            ember_curl_set_pointer(curl, CURLOPT_POSTFIELDS, bytes.baseAddress)
            return ember_curl_perform(curl)
        }
    }

    // MARK: Options

    private func makeHeaderList() -> UnsafeMutablePointer<curl_slist>? {
        var list: UnsafeMutablePointer<curl_slist>?
        for (name, value) in request.headers {
            // A line break in a value would start another header.
            let line = "\(name): \(value)".utf8.map { max($0, UInt8(ascii: " ")) }
            list = ember_curl_append(list, String(decoding: line, as: UTF8.self))
        }
        return list
    }

    private func setOptions() {
        ember_curl_set_string(curl, CURLOPT_URL, request.url)
        ember_curl_set_long(curl, CURLOPT_PATH_AS_IS, 1)
        ember_curl_set_string(curl, CURLOPT_CUSTOMREQUEST, request.method)
        ember_curl_set_string(curl, CURLOPT_USERAGENT, "ember-cluster")
        if !request.allowsProxy { ember_curl_set_string(curl, CURLOPT_PROXY, "") }
        ember_curl_set_long(curl, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
        ember_curl_set_long(curl, CURLOPT_NOSIGNAL, 1)
        ember_curl_set_long(curl, CURLOPT_TCP_KEEPALIVE, 1)
        ember_curl_set_long(curl, CURLOPT_MAXCONNECTS, 1)
        // Large pieces save system calls when a backup is streamed.
        ember_curl_set_long(curl, CURLOPT_BUFFERSIZE, receiver == nil ? 128 << 10 : 512 << 10)
        setTimeout(CURLOPT_CONNECTTIMEOUT_MS, request.connectTimeout ?? request.stallTimeout)
        if let timeout = request.timeout { setTimeout(CURLOPT_TIMEOUT_MS, timeout) }
    }

    private func setTimeout(_ option: CURLoption, _ timeout: Duration) {
        // For libcurl, 0 means no limit.
        ember_curl_set_long(curl, option, max(Int(timeout.wholeMilliseconds), 1))
    }

    private func setCredentials() {
        if !request.verifiesServer {
            ember_curl_set_long(curl, CURLOPT_SSL_VERIFYPEER, 0)
            ember_curl_set_long(curl, CURLOPT_SSL_VERIFYHOST, 0)
        }
        if request.recordsServerChain { ember_curl_set_long(curl, CURLOPT_CERTINFO, 1) }
        if let file = request.caFile ?? SystemCAs.file {
            ember_curl_set_string(curl, CURLOPT_CAINFO, file)
        }
        // Otherwise libcurl would trust the system's directory of CAs as well as the given file.
        if request.caFile != nil { ember_curl_set_pointer(curl, CURLOPT_CAPATH, nil) }
        if let file = request.certFile {
            ember_curl_set_string(curl, CURLOPT_SSLCERT, file)
            ember_curl_set_string(curl, CURLOPT_SSLKEY, request.keyFile ?? file)
        }
    }

    // MARK: Callbacks

    private func setCallbacks() {
        let options = [
            CURLOPT_HEADERDATA, CURLOPT_WRITEDATA, CURLOPT_XFERINFODATA, CURLOPT_PREREQDATA,
        ]
        for option in options {
            ember_curl_set_pointer(curl, option, Unmanaged.passUnretained(self).toOpaque())
        }
        ember_curl_set_callback(curl, CURLOPT_HEADERFUNCTION) { bytes, _, count, pointer in
            Transfer.at(pointer).receiveHeader(UnsafeRawBufferPointer(start: bytes, count: count))
        }
        ember_curl_set_callback(curl, CURLOPT_WRITEFUNCTION) { bytes, _, count, pointer in
            Transfer.at(pointer).receive(UnsafeRawBufferPointer(start: bytes, count: count))
        }
        ember_curl_set_sending(curl) { pointer, _, _, _, _ in
            let transfer = Transfer.at(pointer)
            transfer.sendCount += 1
            transfer.lastActivity = .now
            return CURL_PREREQFUNC_OK
        }
        ember_curl_set_long(curl, CURLOPT_NOPROGRESS, 0)
        ember_curl_set_progress(curl) { pointer, _, _, _, sent in
            Transfer.at(pointer).shouldAbort(afterSending: Int(sent)) ? 1 : 0
        }
    }

    private static func at(_ pointer: UnsafeMutableRawPointer?) -> Transfer {
        guard let pointer else { preconditionFailure("a callback without its transfer") }
        return Unmanaged<Transfer>.fromOpaque(pointer).takeUnretainedValue()
    }

    private func shouldAbort(afterSending byteCount: Int) -> Bool {
        if byteCount != sentByteCount { lastActivity = .now }
        sentByteCount = byteCount
        return isCancelled() || lastActivity.duration(to: .now) > request.stallTimeout
    }

    private func receiveHeader(_ bytes: UnsafeRawBufferPointer) -> Int {
        lastActivity = .now
        headerByteCount += bytes.count
        guard headerByteCount <= Self.headerByteLimit else { return -1 }
        guard let colon = bytes.firstIndex(of: UInt8(ascii: ":")) else { return bytes.count }
        let name = String(decoding: bytes[..<colon], as: UTF8.self).lowercased()
        var value = String(decoding: bytes[(colon + 1)...], as: UTF8.self)
        while value.last?.isWhitespace == true { value.removeLast() }
        reply.headers[name] = String(value.drop(while: \.isWhitespace))
        return bytes.count
    }

    /// Reads the status when the headers are complete. Only the first call does something.
    private func beginBody() throws {
        guard reply.status == 0 else { return }
        reply.status = ember_curl_get_long(curl, CURLINFO_RESPONSE_CODE)
        if let receiver, reply.isSuccess { return try receiver.begin(reply) }
        let length = Int(reply.headers["content-length"] ?? "") ?? 0
        if (0...request.replyByteLimit).contains(length) { reply.body.reserveCapacity(length) }
    }

    private func receive(_ bytes: UnsafeRawBufferPointer) -> Int {
        // The time that the receiver takes does not count as a stall.
        defer { lastActivity = .now }
        do {
            try beginBody()
            if let receiver, reply.isSuccess {
                try receiver.receive(bytes)
                return bytes.count
            }
        } catch {
            receiverError = error
            return -1
        }
        guard bytes.count <= request.replyByteLimit - reply.body.count else { return -1 }
        reply.body.append(contentsOf: bytes)
        return bytes.count
    }

    // MARK: Failures

    private func failure(_ code: CURLcode, detail: String) -> HTTPFailure {
        var message = detail.isEmpty ? String(cString: ember_curl_describe(code)) : detail
        let systemError = Int32(ember_curl_get_long(curl, CURLINFO_OS_ERRNO))
        if code == CURLE_COULDNT_CONNECT, systemError != 0 {
            message = String(cString: strerror(systemError))
        }
        let wasSent = ember_curl_get_long(curl, CURLINFO_REQUEST_SIZE) > 0
        return HTTPFailure(
            cause: cause(of: code, detail: detail), message: message, wasSent: wasSent,
            wasAccepted: wasSent || ember_curl_get_long(curl, CURLINFO_NUM_CONNECTS) > 0)
    }

    private func cause(of code: CURLcode, detail: String) -> HTTPFailure.Cause {
        if let receiverError { return .receiver(receiverError) }
        if detail.hasPrefix(Self.lookupTimeoutPrefix) { return .lookupTimedOut }
        switch code {
        case CURLE_COULDNT_RESOLVE_HOST: return .unknownHost
        case CURLE_OPERATION_TIMEDOUT, CURLE_ABORTED_BY_CALLBACK: return .timedOut
        case CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CACERT_BADFILE: return .untrustedServer
        case CURLE_SSL_CONNECT_ERROR, CURLE_SSL_CERTPROBLEM: return .handshake
        case CURLE_WRITE_ERROR: return .replyTooLarge
        default: return .connection
        }
    }
}
