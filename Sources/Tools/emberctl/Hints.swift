// What to do about a refusal, as a command of emberctl. The nodes' own texts name REST requests.

import APIDocuments

extension ProblemCode {
    var hint: String? {
        switch self {
        case .unauthenticated: "give a valid token with --token-file, EMBER_TOKEN or a context"
        case .forbidden: "use the token of a user with that role"
        case .hostNotAllowed: "give a token, or name the node by its address"
        case .noQuorum: "start the voters that are down; 'emberctl status' shows them"
        case .conflictingOperation: "'emberctl operation list' shows what runs"
        case .nodeUnreachable: "'emberctl status' shows which nodes answer"
        case .outcomeUnknown, .deadlineExceeded:
            "the change may have been made; check with 'emberctl status' before you repeat it"
        default: nil
        }
    }
}

extension BlockerDocument {
    var hint: String? {
        if let override {
            return "--\(String(override.map { $0 == "_" ? "-" : $0 })) overrides this"
        }
        let id = subject.drop { $0 != ":" }.dropFirst()
        return switch BlockerCode(rawValue: code) {
        case .hasReplicas?:
            "fail the shard over with 'emberctl failover \(id.prefix(8))', or remove its replicas"
        case .conflictingOperation?: "wait for it with 'emberctl operation wait \(id)'"
        case .primaryUnreachable?: "'emberctl failover --mode forced' does not ask the primary"
        case .nodeUnreachable?: "check that the node runs, and that its bus port is open"
        case .slotUnassigned?: "'emberctl cluster create' gives the slots their first owners"
        default: nil
        }
    }
}

extension String {
    /// The requests that the texts of nodes name, and the commands that send them.
    private static let commands = [
        ("POST /v1/cluster/bootstrap", "cluster create"), ("POST /v1/drains", "node drain"),
        ("POST /v1/failovers,", "failover"), ("PUT /v1/nodes/{id}/replication", "node replicate"),
        ("PUT /v1/cluster/feature_level", "upgrade"), ("GET /v1/whoami", "whoami"),
        ("GET /v1/operations", "operation list"), ("GET /v1/nodes", "node list"),
        ("GET /v1/tokens", "token list"),
    ]

    /// The text of a node, with commands of `emberctl` in place of requests.
    var inOurTerms: String {
        Self.commands.reduce(self) { text, pair in
            guard let range = text.firstRange(of: pair.0) else { return text }
            let rest = text[range.upperBound...]
            return "\(text[..<range.lowerBound])'emberctl \(pair.1)'\(rest)"
        }
    }
}
