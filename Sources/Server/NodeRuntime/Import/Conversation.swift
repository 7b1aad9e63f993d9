import EmberCluster
import KeyImport
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import TransportSecurity

/// A connection to a Redis server for a few questions, one after the other.
struct Conversation: Sendable {
    private struct Question: Sendable {
        let bytes: [UInt8]
        let replyCount: Int
        let answer: EventLoopPromise<[Reply]>
    }

    private let address: ImportAddress
    private let channel: any Channel
    private let tls: OutgoingTLS?
    /// How long each answer may take.
    private let timeout: Duration
    /// Why the connection has ended. A handshake can fail before the first question.
    private let failure: NIOLockedValueBox<(any Error)?>

    static func open(
        _ address: ImportAddress, _ credentials: SourceCredentials? = nil, tls: OutgoingTLS?,
        timeout: Duration = .seconds(10), on loop: any EventLoop
    ) async throws(ImportError) -> Conversation {
        let conversation: Conversation
        let failure = NIOLockedValueBox<(any Error)?>(nil)
        do {
            let channel = try await ClientBootstrap(group: loop).connectTimeout(
                TimeAmount(timeout)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try tls?.secure(channel)
                    try channel.pipeline.syncOperations.addHandler(Handler(failure))
                }
            }.connect(host: address.socket.host, port: Int(address.socket.port)).get()
            conversation = Conversation(
                address: address, channel: channel, tls: tls, timeout: timeout, failure: failure)
        } catch {
            throw ImportError(error, at: address, tls)
        }
        if let credentials {
            do throws(ImportError) {
                _ = try await conversation.ask(credentials.request, isLogin: true)
            } catch {
                conversation.close()
                throw error
            }
        }
        return conversation
    }

    /// - Throws: ``ImportError/refused(_:)`` or ``ImportError/busy(_:)`` for errors of the server,
    ///   and ``ImportError/notReached(_:_:)`` if the connection breaks.
    @discardableResult
    func ask(_ words: String...) async throws(ImportError) -> Reply {
        var bytes: [UInt8] = []
        appendRequest(words.map { Array($0.utf8) }, to: &bytes)
        return try await ask(bytes)
    }

    @discardableResult
    func ask(_ bytes: [UInt8], isLogin: Bool = false) async throws(ImportError) -> Reply {
        let reply = try await replies(to: [bytes])[0]
        if case .error(let reason) = reply { throw ImportError(reason, isOfLogin: isLogin) }
        return reply
    }

    /// Sends the command once for each key. Errors of the server are replies.
    func ask(_ command: String, forEach names: [[UInt8]]) async throws(ImportError) -> [Reply] {
        let words = command.split(separator: " ").map { Array($0.utf8) }
        return try await replies(
            to: names.map { name in
                var bytes: [UInt8] = []
                appendRequest(words + [name], to: &bytes)
                return bytes
            })
    }

    /// Sends the requests at once. Errors of the server are replies.
    func replies(to requests: [[UInt8]]) async throws(ImportError) -> [Reply] {
        guard !requests.isEmpty else { return [] }
        let promise = channel.eventLoop.makePromise(of: [Reply].self)
        let late = channel.eventLoop.scheduleTask(in: TimeAmount(timeout)) {
            let time = timeout.wholeMilliseconds
            promise.fail(ImportError.notReached(address, "no response within \(time) ms"))
        }
        defer { late.cancel() }
        let bytes = requests.count == 1 ? requests[0] : Array(requests.joined())
        let question = Question(bytes: bytes, replyCount: requests.count, answer: promise)
        channel.writeAndFlush(question).whenFailure { error in
            promise.fail(failure.withLockedValue { $0 } ?? error)
        }
        do { return try await promise.futureResult.get() } catch {
            throw error as? ImportError ?? ImportError(error, at: address, tls)
        }
    }

    var isOpen: Bool { channel.isActive }

    func close() { channel.close(promise: nil) }

    private final class Handler: ChannelDuplexHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundIn = Question
        typealias OutboundOut = ByteBuffer

        private var replies = ReplyReader()
        private var waiting: [(replyCount: Int, answer: EventLoopPromise<[Reply]>)] = []
        /// The replies to the first question so far.
        private var received: [Reply] = []
        private let failure: NIOLockedValueBox<(any Error)?>

        init(_ failure: NIOLockedValueBox<(any Error)?>) { self.failure = failure }

        func write(
            context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?
        ) {
            let question = unwrapOutboundIn(data)
            waiting.append((question.replyCount, question.answer))
            context.write(
                wrapOutboundOut(ByteBuffer(bytes: question.bytes)), promise: promise)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            replies.append(Array(unwrapInboundIn(data).readableBytesView))
            do throws(ImportError) {
                while let reply = try replies.next() {
                    guard let count = waiting.first?.replyCount else { continue }
                    received.append(reply)
                    guard received.count == count else { continue }
                    waiting.removeFirst().answer.succeed(received)
                    received = []
                }
            } catch {
                fail(error)
                context.close(promise: nil)
            }
        }

        func channelInactive(context: ChannelHandlerContext) { fail(ChannelError.eof) }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            fail(error)
            context.close(promise: nil)
        }

        private func fail(_ error: any Error) {
            failure.withLockedValue { $0 = $0 ?? error }
            for (_, answer) in waiting { answer.fail(error) }
            waiting = []
        }
    }
}

extension ImportError {
    /// The connection to a server has failed.
    fileprivate init(_ error: any Error, at address: ImportAddress, _ tls: OutgoingTLS?) {
        let reason = importReason(of: error, tls)
        self = error is TLSError ? .tlsFailed(address, reason) : .notReached(address, reason)
    }
}

/// A short text for the operator.
func importReason(of error: any Error, _ tls: OutgoingTLS?) -> String {
    if let tls, let error = error as? TLSError { return tls.reason(for: error) }
    if error is ImportError { return "\(error)" }
    if case ChannelError.eof = error { return "the connection was closed" }
    return switch ReachFailure(error) {
    case .refused: "connection refused"
    case .unknownHost: "cannot resolve the host name"
    case .noRoute: "no route to host"
    case .closed: "the connection was closed"
    case .timedOut, .unanswered: "no response"
    }
}
