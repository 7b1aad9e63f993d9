// TLS for both ports of a node and for the connections that it opens (see "TLS" in
// Platform/DESIGN.md). There is one loader and one reload. Sessions take the certificates of the
// moment in which they begin.

internal import HostSystem
internal import Synchronization

/// The certificates of a node, and the clients that they have let in. Owner of both: the mutex.
package final class TLSContext: Sendable {
    /// The result of reading the files again.
    package enum Reload: Hashable, Sendable {
        case unchanged
        /// So many connections were closed, because their certificates are not trusted any more.
        case replaced(closed: Int)
        /// The former certificates stay in use.
        case failed(TLSError)
    }

    /// Hears of a client whose handshake has failed, and how many have since the last call. It is
    /// called at most once a minute, on a thread that must not block.
    package typealias Observer = @Sendable (_ client: String, TLSError, _ count: Int) -> Void

    private enum Reading {
        case unchanged
        case accepted(Credentials)
        case refused(TLSError, until: Int64?)
    }

    private struct Client {
        /// DER.
        let chain: [[UInt8]]
        let close: @Sendable () -> Void
    }

    private struct State {
        var credentials: Credentials
        var clients: [ObjectIdentifier: Client] = [:]
        var status = TLSStatus()
        var failures = Recurrence()
        var observer: Observer?
    }

    package let settings: TLSSettings
    private let state: Mutex<State>
    /// Held during a reload, so that older files never replace newer ones.
    private let reloading = Mutex(())

    /// Reads the files.
    ///
    /// - Throws: If one cannot be read, or a key does not fit.
    package init(_ settings: TLSSettings) throws(TLSError) {
        self.settings = settings
        let credentials = try Credentials(CredentialFiles(settings), settings)
        state = Mutex(State(credentials: credentials))
    }

    /// Unix seconds, on the clock by which certificates expire.
    package static var now: Int64 { NodeClock.wallMilliseconds() / 1_000 }

    package var status: TLSStatus {
        state.withLock { state in
            var status = state.status
            status.certificates = state.credentials.certificates
            return status
        }
    }

    /// Why clients cannot connect at this time, in Unix seconds; empty if no reason is known.
    package func faults(at now: Int64) -> [CertificateFault] { credentials.faults(at: now) }

    package func onHandshakeFailure(_ observer: @escaping Observer) {
        state.withLock { $0.observer = observer }
    }

    // MARK: Reloading

    /// Reads the files again, and takes all of them or none. It takes none if they would lock out
    /// clients that can connect now. It blocks while it reads.
    @discardableResult
    package func reload() -> Reload {
        reloading.withLock { _ in
            switch readFiles() {
            case .unchanged: return record(.unchanged)
            case .accepted(let new): return record(replace(by: new))
            case .refused(let error, let end): return record(.failed(error), retryAt: end)
            }
        }
    }

    /// Why a reload would fail now; nil if it would not. It changes nothing, and blocks while it
    /// reads.
    package func checkFiles() -> TLSError? {
        guard case .refused(let error, _) = readFiles() else { return nil }
        return error
    }

    private func readFiles() -> Reading {
        let current = credentials
        do throws(TLSError) {
            let files = try CredentialFiles(settings)
            guard files.digest != current.digest else { return .unchanged }
            let new = try Credentials(files, settings)
            guard let fault = new.regression(from: current, at: Self.now) else {
                return .accepted(new)
            }
            return .refused(TLSError("the new files would be rejected: \(fault)"), until: fault.end)
        } catch {
            return .refused(error, until: nil)
        }
    }

    private func record(_ result: Reload, retryAt: Int64? = nil) -> Reload {
        state.withLock { state in
            state.status.reloadFailure = if case .failed(let error) = result { error } else { nil }
            state.status.renewalValidFrom = retryAt
        }
        return result
    }

    private func replace(by credentials: Credentials) -> Reload {
        let clients = state.withLock { state in
            state.credentials = credentials
            state.status.reloads += 1
            return state.clients
        }
        // A certificate that has expired since its handshake is no reason to close.
        let distrusted = Dictionary(grouping: clients, by: \.value.chain).filter { chain, _ in
            guard let chain = try? Certificates(chain) else { return true }
            let trustedCAs = credentials.clientCAs
            return trustedCAs.refusal(of: chain, asClient: true, checksTime: false) != nil
        }.values.joined()
        for (_, client) in distrusted { client.close() }
        return .replaced(closed: distrusted.count)
    }

    // MARK: For sessions

    var credentials: Credentials { state.withLock { $0.credentials } }

    /// Verifies a client, and keeps its chain for later reloads.
    ///
    /// - Returns: The name of its user, if it has one.
    func admit(
        _ session: ObjectIdentifier, chain: [[UInt8]], close: @escaping @Sendable () -> Void
    ) throws(TLSError) -> String? {
        let certificates = try Certificates(chain)
        // A reload during the verification would not see this client, so it is verified again.
        while true {
            let used = credentials
            if let refusal = used.clientCAs.refusal(of: certificates, asClient: true) {
                throw refusal
            }
            let isCurrent = state.withLock { state in
                guard state.credentials === used else { return false }
                state.clients[session] = Client(chain: chain, close: close)
                return true
            }
            if isCurrent { return certificates.name(in: settings.userField) }
        }
    }

    func forget(_ session: ObjectIdentifier) {
        // The entry dies outside the lock: it may be the last owner of a connection.
        let client = state.withLock { $0.clients.removeValue(forKey: session) }
        withExtendedLifetime(client) {}
    }

    func noteFailure(of client: String, _ error: TLSError) {
        let (observer, count) = state.withLock { state in
            state.status.handshakeFailures += 1
            return (state.observer, state.failures.happened(at: NodeClock.now()))
        }
        if let count { observer?(client, error, count) }
    }
}
