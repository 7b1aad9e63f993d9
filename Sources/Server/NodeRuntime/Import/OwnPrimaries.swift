import EmberCluster
import KeyImport
import NIOCore

/// Sends the primaries of this cluster the requests of an import or an export that concern all
/// keys.
struct OwnPrimaries: Sendable {
    let loop: any EventLoop
    let security: ImportSecurity
    let routes: @Sendable () -> ImportRoutes

    func keyCount() async throws(ImportError) -> Int {
        var count = 0
        for address in routes().addresses { count += try await keyCount(of: address) }
        return count
    }

    /// Logs in at all targets at once, as the import will.
    func survey() async -> [Result<ImportTarget, ImportError>] {
        let tasks = routes().addresses.map { address in
            Task { () -> Result<ImportTarget, ImportError> in
                do throws(ImportError) {
                    let info = try await ask("INFO", address).text ?? ""
                    let keyCount = try await keyCount(of: address)
                    return .success(ImportTarget(address, keyCount: keyCount, info: info))
                } catch {
                    return .failure(error)
                }
            }
        }
        var results: [Result<ImportTarget, ImportError>] = []
        for task in tasks { results.append(await task.value) }
        return results
    }

    /// Whether a target evicts keys when it is full.
    func hasCache() async -> Bool {
        await survey().contains { (try? $0.get())?.isCache == true }
    }

    func reports() async throws(ImportError) -> [SourceReport] {
        var reports: [SourceReport] = []
        for address in routes().addresses {
            reports.append(
                try SourceReport(of: address, info: await ask("INFO", address).text ?? ""))
        }
        return reports
    }

    /// Returns when the targets execute no more requests of any import. It does not wait long for
    /// one that is silent.
    func fence() async {
        await withTaskGroup { group in
            for address in routes().addresses {
                group.addTask {
                    let conversation = try? await open(address)
                    _ = try? await conversation?.replies(to: TargetFence.requests)
                    conversation?.close()
                }
            }
        }
    }

    /// A node without a secret refuses the login, and needs none. The greeting also gets the
    /// connection into a node that has reached `maxclients`.
    func open(_ address: ImportAddress) async throws(ImportError) -> Conversation {
        let conversation = try await Conversation.open(
            address, tls: security.toTarget(address), on: loop)
        let greeting = ImportGreeting.request(with: routes().credentials)
        do throws(ImportError) { _ = try await conversation.replies(to: [greeting]) } catch {
            conversation.close()
            throw error
        }
        return conversation
    }

    private func keyCount(of address: ImportAddress) async throws(ImportError) -> Int {
        guard case .integer(let count) = try await ask("DBSIZE", address) else { return 0 }
        guard routes().databaseCount != nil else { return Int(count) }
        // `DBSIZE` counts one database, but only it shows that the node serves.
        return SourceReport.keyCount(in: try await ask("INFO", address).text ?? "")
    }

    private func ask(
        _ word: String, _ address: ImportAddress
    ) async throws(ImportError) -> Reply {
        let conversation = try await open(address)
        defer { conversation.close() }
        do throws(ImportError) { return try await conversation.ask(word) } catch {
            throw .notTaken("\(address): \(error)")
        }
    }
}
