// Single requests over libcurl, on kept connections. It uses no proxy and follows no redirect, so a
// node reaches only the servers that its settings name.

import CCurl
import EmberCluster
import Glibc
import HostSystem
import Synchronization

struct HTTPRequest {
    var method = "GET"
    var url: String
    /// No value is empty: libcurl 7.88 would sign such a header, and not send it.
    var headers: [String: String] = [:]
    var body: [UInt8]?
    /// The keys and the region with which libcurl signs the request for S3.
    var signer: (keys: AccessKeys, region: String)?
    var caFile: String?
    var replyByteLimit = 64 << 10
    /// The request ends when no byte has moved for so long. It also limits the connect.
    var stallSeconds = 10
}

struct HTTPReply: Sendable {
    var status = 0
    /// By their names in lower case.
    var headers: [String: String] = [:]
    var body: [UInt8] = []
    /// Whether an earlier attempt may have had its effect.
    var isRepeat = false

    var isSuccess: Bool { (200..<300).contains(status) }
}

/// A request that has got no complete reply.
struct HTTPFailure: Error {
    /// A clause without secrets.
    let reason: String
    /// Whether another attempt may soon go better.
    var isTransient = false
}

/// Makes blocking requests, from any number of threads.
final class HTTPClient: Sendable {
    /// A handle of libcurl, with its connection.
    ///
    /// `@unchecked`: a thread takes it out of ``idle`` while it uses it.
    private final class Handle: @unchecked Sendable {
        let curl: UnsafeMutableRawPointer
        var lastUse = Instant.zero

        init?() {
            guard let curl = ember_curl_open() else { return nil }
            self.curl = curl
        }

        deinit { ember_curl_close(curl) }
    }

    /// Servers close idle connections after about this time, and one with TLS takes a megabyte.
    private static let idleLimit = Duration.seconds(20)

    /// The handle that was used last is the last.
    private let idle = Mutex<[Handle]>([])

    /// Makes one attempt, and returns the reply whatever its status.
    func perform(
        _ request: HTTPRequest, for call: BlockingCalls.Call
    ) throws(HTTPFailure) -> HTTPReply {
        guard let handle = takeHandle() else {
            throw HTTPFailure(reason: "libcurl is missing; install libcurl3-gnutls")
        }
        let curl = handle.curl
        var headers: UnsafeMutablePointer<curl_slist>?
        for (name, value) in request.headers {
            headers = ember_curl_append(headers, "\(name): \(value.filter { !$0.isNewline })")
        }
        defer {
            ember_curl_reset(curl)
            ember_curl_free_list(headers)
            handle.lastUse = NodeClock.now()
            idle.withLock { $0.append(handle) }
        }
        let transfer = Transfer(byteLimit: request.replyByteLimit, for: call)
        transfer.attach(to: curl)
        ember_curl_set_pointer(curl, CURLOPT_HTTPHEADER, headers)
        Self.configure(curl, for: request)
        // An empty array may have no address, and libcurl would then read the standard input.
        let body = request.body.flatMap { $0.isEmpty ? nil : $0 } ?? [0]
        let code = body.withUnsafeBytes { bytes in
            if let count = request.body?.count {
                ember_curl_set_offset(curl, CURLOPT_POSTFIELDSIZE_LARGE, count)
                ember_curl_set_pointer(curl, CURLOPT_POSTFIELDS, bytes.baseAddress)
            }
            return ember_curl_perform(curl)
        }
        transfer.reply.status = ember_curl_get_long(curl, CURLINFO_RESPONSE_CODE)
        // libcurl itself repeats a request on a new connection, if a kept one closes.
        transfer.reply.isRepeat = transfer.sendCount > 1
        guard code == CURLE_OK else { throw Self.failure(code, of: curl) }
        return transfer.reply
    }

    private func takeHandle() -> Handle? {
        let now = NodeClock.now()
        return idle.withLock { idle in
            idle.removeAll { $0.lastUse.duration(to: now) > Self.idleLimit }
            return idle.popLast()
        } ?? Handle()
    }

    private static func configure(_ curl: UnsafeMutableRawPointer, for request: HTTPRequest) {
        ember_curl_set_string(curl, CURLOPT_URL, request.url)
        ember_curl_set_string(curl, CURLOPT_CUSTOMREQUEST, request.method)
        ember_curl_set_string(curl, CURLOPT_USERAGENT, "ember-cluster")
        ember_curl_set_string(curl, CURLOPT_PROXY, "")
        ember_curl_set_long(curl, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
        ember_curl_set_long(curl, CURLOPT_NOSIGNAL, 1)
        ember_curl_set_long(curl, CURLOPT_MAXCONNECTS, 1)
        ember_curl_set_long(curl, CURLOPT_BUFFERSIZE, 128 << 10)
        ember_curl_set_long(curl, CURLOPT_CONNECTTIMEOUT, request.stallSeconds)
        ember_curl_set_long(curl, CURLOPT_LOW_SPEED_LIMIT, 1)
        ember_curl_set_long(curl, CURLOPT_LOW_SPEED_TIME, request.stallSeconds)
        if let file = request.caFile {
            ember_curl_set_string(curl, CURLOPT_CAINFO, file)
            ember_curl_set_pointer(curl, CURLOPT_CAPATH, nil)
        }
        guard let (keys, region) = request.signer else { return }
        ember_curl_set_string(curl, CURLOPT_AWS_SIGV4, "aws:amz:\(region):s3")
        ember_curl_set_string(curl, CURLOPT_USERNAME, keys.id)
        ember_curl_set_string(curl, CURLOPT_PASSWORD, keys.secret)
    }

    private static func failure(_ code: CURLcode, of curl: UnsafeMutableRawPointer) -> HTTPFailure {
        let own = String(cString: ember_curl_describe(code))
        switch code {
        case CURLE_OPERATION_TIMEDOUT, CURLE_ABORTED_BY_CALLBACK:
            return HTTPFailure(reason: "no answer in time; check the server and the network")
        case CURLE_WRITE_ERROR:
            return HTTPFailure(reason: "its reply is too large; check the endpoint")
        case CURLE_COULDNT_RESOLVE_HOST:
            return HTTPFailure(reason: "its name has no address; check the endpoint and DNS")
        case CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CACERT_BADFILE:
            return HTTPFailure(
                reason: "its certificate is not trusted; check its name, and --archive-ca-file")
        case CURLE_COULDNT_CONNECT:
            let number = Int32(ember_curl_get_long(curl, CURLINFO_OS_ERRNO))
            let reason = number == 0 ? own : String(cString: strerror(number))
            return HTTPFailure(reason: "\(reason); check the endpoint", isTransient: true)
        default:
            return HTTPFailure(reason: "\(own); check the endpoint", isTransient: true)
        }
    }
}

/// The state of one attempt, which the callbacks of libcurl share.
private final class Transfer {
    private static let headerByteLimit = 64 << 10

    var reply = HTTPReply()
    private(set) var sendCount = 0
    private let byteLimit: Int
    private let call: BlockingCalls.Call
    private var headerByteCount = 0

    init(byteLimit: Int, for call: BlockingCalls.Call) {
        self.byteLimit = byteLimit
        self.call = call
    }

    /// The caller keeps this object until the request has ended.
    func attach(to curl: UnsafeMutableRawPointer) {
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
            Transfer.at(pointer).sendCount += 1
            return CURL_PREREQFUNC_OK
        }
        ember_curl_set_long(curl, CURLOPT_NOPROGRESS, 0)
        ember_curl_set_progress(curl) { pointer, _, _, _, _ in
            Transfer.at(pointer).call.isAbandoned ? 1 : 0
        }
    }

    private static func at(_ pointer: UnsafeMutableRawPointer?) -> Transfer {
        guard let pointer else { preconditionFailure("a callback without its transfer") }
        return Unmanaged<Transfer>.fromOpaque(pointer).takeUnretainedValue()
    }

    private func receiveHeader(_ bytes: UnsafeRawBufferPointer) -> Int {
        headerByteCount += bytes.count
        guard headerByteCount <= Self.headerByteLimit else { return -1 }
        guard let colon = bytes.firstIndex(of: UInt8(ascii: ":")) else { return bytes.count }
        let name = String(decoding: bytes[..<colon], as: UTF8.self).lowercased()
        let value = String(decoding: bytes[(colon + 1)...], as: UTF8.self).trimmed
        reply.headers[name] = value
        if name == "content-length", let count = Int(value), (0...byteLimit).contains(count) {
            reply.body.reserveCapacity(count)
        }
        return bytes.count
    }

    private func receive(_ bytes: UnsafeRawBufferPointer) -> Int {
        guard bytes.count <= byteLimit - reply.body.count else { return -1 }
        reply.body.append(contentsOf: bytes)
        return bytes.count
    }
}
