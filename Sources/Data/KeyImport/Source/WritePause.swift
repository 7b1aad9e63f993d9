/// The servers of a source on which a cutover pauses writes, and whether that pause has had a gap.
///
/// `CLIENT PAUSE` applies to one process. A server that restarts, or a replica that was promoted
/// without having been paused, may accept writes that the import never sees.
package struct WritePause: Sendable {
    /// A server's `run_id` when it was paused, or why it could not be paused.
    package typealias Results = [ImportAddress: Result<String, ImportError>]

    private enum State: Equatable {
        /// The server has not confirmed a pause yet.
        case pending
        case paused(runID: String)
        /// A replica whose pause could not be extended, and may expire.
        case lapsed
    }

    /// Every server that may be paused.
    package private(set) var addresses: [ImportAddress]
    /// The servers whose keys were copied.
    private let primaries: [ImportAddress]
    private var states: [ImportAddress: State] = [:]

    /// A pause that no server has confirmed yet.
    package init(primaries: [ImportAddress] = [], replicas: [ImportAddress] = []) {
        self.primaries = primaries
        addresses = primaries + replicas
    }

    /// The servers in the order in which to pause them. All of a group must confirm before the next
    /// is paused, because sentinels replace a paused primary with any replica that is not paused.
    package var groups: [[ImportAddress]] {
        [addresses.filter { !primaries.contains($0) }, primaries]
    }

    /// Records the first pause of one of the ``groups``.
    ///
    /// - Throws: The error of the first server that has not confirmed it.
    package mutating func begin(_ results: Results) throws(ImportError) {
        for address in addresses {
            if let runID = try results[address]?.get() { states[address] = .paused(runID: runID) }
        }
    }

    /// Checks an extension of the pause. A dead replica does not make it fail.
    ///
    /// A new replica that sentinels could promote is added to ``addresses``, so that the next
    /// extension pauses it.
    ///
    /// - Parameters:
    ///   - results: One for each of ``addresses``.
    ///   - topology: The source as it was polled after the extension.
    /// - Throws: ``ImportError/interrupted(_:)`` if the pause has had a gap. After any other error,
    ///   a later extension may succeed.
    package mutating func check(
        _ results: Results, against topology: SourceTopology
    ) throws(ImportError) {
        let writable = topology.possiblePrimaries(formerly: primaries)
            .filter { !isAlias(topology.report(of: $0)) }
        for address in writable {
            guard case .paused(let earlier) = state(of: address) else {
                throw .pauseBroken("\(address) became a primary during the cutover")
            }
            // A server that was silent has no `run_id` here, and is reported further down.
            let runIDs = [try? results[address]?.get(), topology.report(of: address)?.runID]
            if runIDs.contains(where: { $0 != nil && $0 != earlier }) {
                throw .pauseBroken("\(address) restarted during the cutover")
            }
        }
        addresses += topology.candidates.filter { !addresses.contains($0) }
        for (address, result) in results where !writable.contains(address) {
            note(result, ofReplica: address, hasReported: topology.report(of: address) != nil)
        }
        for address in writable { _ = try results[address]?.get() }
        if let doubt = topology.doubtAboutPrimary { throw .busy(doubt) }
        for replica in topology.candidates where state(of: replica) == .pending {
            _ = try results[replica]?.get()
            throw .busy("writes have not been paused on its new replica \(replica)")
        }
    }

    private func state(of address: ImportAddress) -> State { states[address] ?? .pending }

    /// Whether this is a paused server under another address. Sentinels may name it differently.
    private func isAlias(_ report: SourceReport?) -> Bool {
        guard let report, !report.runID.isEmpty, !addresses.contains(report.address) else {
            return false
        }
        return states.values.contains(.paused(runID: report.runID))
    }

    /// - Parameter hasReported: Whether the server has said that it is a replica since `result`.
    private mutating func note(
        _ result: Result<String, ImportError>, ofReplica address: ImportAddress, hasReported: Bool
    ) {
        switch (result, state(of: address)) {
        case (.success(let runID), _) where hasReported: states[address] = .paused(runID: runID)
        case (.failure, .paused): states[address] = .lapsed
        default: break
        }
    }
}

extension ImportError {
    /// The source may have accepted writes during a cutover. The import then fails instead of
    /// copying again, because the cluster may have keys that the source has just lost.
    package static func pauseBroken(_ reason: String) -> ImportError {
        .interrupted(
            """
            \(reason), so the source may have accepted writes that were not copied; the cluster \
            keeps the keys that it has; check the source, and import again
            """)
    }
}
