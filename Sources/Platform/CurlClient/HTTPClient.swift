// The wrapper of libcurl, for requests to S3 and for those of `emberctl`. It follows no redirects,
// and leaves retries to its callers.

import CCurl
import Synchronization

/// Makes blocking requests from any number of threads, and keeps their connections open.
package final class HTTPClient: Sendable {
    /// A handle of libcurl, with its connection.
    ///
    /// `@unchecked`: a thread takes it out of ``idle`` while it uses it.
    private final class Handle: @unchecked Sendable {
        let curl: UnsafeMutableRawPointer
        let origin: String
        var lastUse = ContinuousClock.now

        init?(origin: String) {
            guard let curl = ember_curl_open() else { return nil }
            self.curl = curl
            self.origin = origin
        }

        deinit { ember_curl_close(curl) }
    }

    /// Servers close idle connections after about this time, and one with TLS takes a megabyte.
    private static let idleTimeout = Duration.seconds(20)
    /// A client that asks every node of a large cluster must not run out of file descriptors.
    private static let idleCountLimit = 64

    /// The most recently used handle is the last.
    private let idle = Mutex<[Handle]>([])

    package init() {}

    /// Makes one attempt, and returns the reply whatever its status.
    ///
    /// - Parameters:
    ///   - receiver: If it is nil, the body is kept in memory.
    ///   - isCancelled: Is polled at least once a second.
    package func perform(
        _ request: HTTPRequest, receiver: HTTPReceiver? = nil, isCancelled: @escaping () -> Bool
    ) throws(HTTPFailure) -> HTTPReply {
        guard let handle = takeHandle(for: request.origin) else {
            throw HTTPFailure(
                cause: .libraryMissing, message: "libcurl is missing; install libcurl3-gnutls",
                wasSent: false, wasAccepted: false)
        }
        defer { keep(handle) }
        let transfer = Transfer(
            request, on: handle.curl, receiver: receiver, isCancelled: isCancelled)
        return try transfer.run()
    }

    private func takeHandle(for origin: String) -> Handle? {
        let now = ContinuousClock.now
        let kept = idle.withLock { idle -> Handle? in
            idle.removeAll { $0.lastUse.duration(to: now) > Self.idleTimeout }
            guard let index = idle.lastIndex(where: { $0.origin == origin }) else { return nil }
            return idle.remove(at: index)
        }
        return kept ?? Handle(origin: origin)
    }

    private func keep(_ handle: Handle) {
        handle.lastUse = .now
        idle.withLock { idle in
            idle.append(handle)
            idle = Array(idle.suffix(Self.idleCountLimit))
        }
    }
}
