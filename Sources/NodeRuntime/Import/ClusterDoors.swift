import KeyImport
import NIOCore

/// The primaries of this cluster, for requests that concern all keys.
struct ClusterDoors: Sendable {
    let loop: any EventLoop
    let routes: @Sendable () -> ImportRoutes

    func keyCount() async throws(ImportError) -> Int {
        var count = 0
        for address in routes().addresses { count += try await keyCount(of: address) }
        return count
    }

    func surveyTargets() async throws(ImportError) -> [ImportSurvey.Target] {
        var targets: [ImportSurvey.Target] = []
        for address in routes().addresses {
            let info = try await ask("INFO", address).text ?? ""
            targets.append(.init(address, keyCount: try await keyCount(of: address), info: info))
        }
        return targets
    }

    /// The log is asked before each primary: if the import has ended, clients may write by now.
    ///
    /// - Returns: Whether the job goes on.
    func empty(for run: ImportRun) async throws(ImportError) -> Bool {
        for address in routes().addresses {
            guard await run.confirm(.copying) else { return false }
            _ = try await ask("FLUSHALL", address)
        }
        return run.isRunning
    }

    private func keyCount(of address: ImportAddress) async throws(ImportError) -> Int {
        if case .integer(let count) = try await ask("DBSIZE", address) { Int(count) } else { 0 }
    }

    private func ask(
        _ word: String, _ address: ImportAddress
    ) async throws(ImportError) -> Reply {
        let conversation = try await Conversation.open(address, on: loop)
        defer { conversation.close() }
        do throws(ImportError) { return try await conversation.ask(word) } catch {
            throw .notTaken("\(address): \(error)")
        }
    }
}
