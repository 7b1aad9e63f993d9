import Dispatch
import KeyArchive

/// Runs work on a location, and waits for it. The archive's code is asynchronous, and this program
/// is not.
func blocking<Value>(_ work: @escaping () async throws -> Value) throws -> Value {
    let call = BlockingCall(work)
    Task { await call.run() }
    return try call.wait()
}

/// `@unchecked`: the task owns the work and the result until it signals `ended`, and the caller
/// does nothing meanwhile.
private final class BlockingCall<Value>: @unchecked Sendable {
    private let work: () async throws -> Value
    private let ended = DispatchSemaphore(value: 0)
    private var result: Result<Value, any Error>?

    init(_ work: @escaping () async throws -> Value) { self.work = work }

    func run() async {
        do { result = .success(try await work()) } catch { result = .failure(error) }
        ended.signal()
    }

    func wait() throws -> Value {
        ended.wait()
        guard let result else { preconditionFailure("a call has ended without a result") }
        return try result.get()
    }
}

extension CommandError {
    init(_ error: ArchiveError) {
        self.init(error.description)
        if case .wrongKey = error {
            hint =
                "specify the backup's encryption key file with --archive-key-file"
        }
    }
}
