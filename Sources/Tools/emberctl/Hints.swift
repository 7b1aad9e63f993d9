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
        case .servesSlots?: "run 'emberctl node drain \(id.prefix(8))' first"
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
