// The bootstrap token is a file of the node, not of the log. It is an admin on this node while the
// file is there. That is the way into a new cluster, and back into one whose tokens are lost.

import ClusterService
import EmberCluster
import Glibc
import HostSystem
import Logging
import SecretHashing

/// Keeps the gate of a node in step with its token files.
struct BootstrapTokens {
    /// In the data directory. It needs no setting, and so no restart.
    static let fileName = "bootstrap-token"
    /// 128 bits in base64.
    private static let lengthMin = 22

    private let files: [String]
    /// A node that was started with a token file never opens by the loss of that file.
    private let isRequired: Bool
    private let gate: AccessGate
    private let log: Logger
    private var hashes: [SecretHash]?
    private var problems: [String] = []

    /// Reads the files once.
    init(_ settings: NodeSettings, for gate: AccessGate, log: Logger) {
        files =
            ["\(settings.dataDirectory)/\(Self.fileName)"]
            + [settings.bootstrapTokenFile].compactMap(\.self)
        isRequired = settings.bootstrapTokenFile != nil
        self.gate = gate
        self.log = log
        refresh()
    }

    /// The tokens of a file, one a line. It may have none, and comments that begin with `#`.
    static func read(_ file: String) throws(SecretError) -> [SecretHash] {
        let tokens = try SecretFile.entries(of: file, kind: .token).map(\.text)
        guard tokens.allSatisfy({ $0.utf8.count >= lengthMin }) else {
            throw SecretError(
                """
                \(file): a token must be at least \(lengthMin) characters without spaces; \
                generate one with: openssl rand -hex 32
                """)
        }
        return tokens.map { SecretHash(hashing: $0.utf8) }
    }

    /// Reads the files every second, until the task is cancelled.
    func watch() async throws {
        var tokens = self
        while true {
            try await Ticker.shared.sleep(upTo: .seconds(1))
            tokens.refresh()
        }
    }

    /// A file that cannot be used gives no token, and still keeps the user `default` off.
    private mutating func refresh() {
        let present = files.filter { access($0, F_OK) == 0 }
        var found: [SecretHash] = []
        var failures: [String] = []
        for file in present {
            do { found += try Self.read(file) } catch { failures.append(error.description) }
        }
        for failure in failures where !problems.contains(failure) {
            log.error("cannot load a bootstrap token file", metadata: ["error": "\(failure)"])
        }
        problems = failures
        let next = present.isEmpty && !isRequired ? nil : found
        guard next != hashes else { return }
        hashes = next
        gate.setBootstrapTokens(next)
        log.notice("bootstrap tokens loaded", metadata: ["count": "\(found.count)"])
    }
}
