// What to do about a refusal, as a command of emberctl. The hints depend on codes and typed fields,
// never on the wording of a node's message.

import APIDocuments
import TransportSecurity

extension ProblemCode {
    var hint: String? {
        switch self {
        case .unauthenticated:
            """
            provide a valid token with --token-file, EMBER_TOKEN or a context, or a client \
            certificate with --cert-file
            """
        case .forbidden: "use the token of a user with the required role"
        case .hostNotAllowed: "provide a token, or connect to the node by its IP address"
        case .noQuorum: "start the voters that are down; 'emberctl status' shows them"
        case .conflictingOperation: "'emberctl operation list' shows the running operations"
        case .nodeUnreachable: "'emberctl status' shows which nodes are reachable"
        case .outcomeUnknown, .deadlineExceeded:
            "the change may have been made; check with 'emberctl status' before you retry"
        default: nil
        }
    }
}

extension CertificateFault.Kind {
    var hint: String {
        let remedy =
            switch self {
            case .validity:
                """
                check this machine's clock, and replace the certificate; nodes reload their \
                files without a restart
                """
            case .name:
                "connect by a name that the certificate covers, or add this host to the certificate"
            case .usage, .key:
                "give the node a suitable certificate; it reloads the files without a restart"
            case .issuer, .clientCA:
                """
                pass the cluster's CA with --ca-file, and check that the node's certificate file \
                includes its intermediate certificates
                """
            }
        return "\(remedy). On a network that you trust, --insecure connects without verification"
    }
}

extension BlockerDocument {
    var hint: String? {
        if override == code { return "add '--override \(code)' to accept the risk and proceed" }
        if let override {
            // In `skip_users`, the second word is the value of the option `--skip`.
            let separator = override.hasPrefix("skip_") ? " " : "-"
            return "to proceed anyway, add --\(override.replacing("_", with: separator))"
        }
        let id = subject.drop { $0 != ":" }.dropFirst()
        return switch BlockerCode(rawValue: code) {
        case .servesSlots? where subject.hasPrefix("node:"):
            "run 'emberctl node drain \(id.prefix(8))' first"
        case .hasReplicas?: "'emberctl node list' shows the replicas of shard \(id.prefix(8))"
        case .conflictingOperation?: "wait for it with 'emberctl operation wait \(id)'"
        case .primaryUnreachable?:
            """
            to promote a replica without contacting the primary, run 'emberctl failover --mode \
            forced'
            """
        // The message says which certificate or option to change.
        case .nodeUnreachable? where cause == Cause.tls.rawValue: nil
        case .nodeUnreachable?:
            "check that the node is running, and that the other nodes can reach its port"
        case .contradictsSpec?:
            "to allow changes that conflict with the spec, run 'emberctl spec set --shape advise'"
        case .archiveUnavailable?: "'emberctl archive status' shows the state of the archive"
        case .slotUnassigned?: "on a new cluster, assign the slots with 'emberctl cluster create'"
        default: nil
        }
    }
}

extension FieldErrorDocument {
    /// Fields of requests, and the options of `emberctl` that fill them.
    private static let options = [
        "/pattern": "pattern", "/type": "--type", "/keys_per_second": "--keys-per-second",
        "/ttl_ms": "--ttl, in milliseconds", "/analysis/top_count": "--top",
        "/analysis/depth": "--depth", "/analysis/delimiter": "--delimiter", "/code": "",
        "top_count": "--top", "database": "--database", "/database": "--database",
        "window": "--window", "type": "--type",
        "order_by": "--sort", "group_by": "--group", "min_idle_ms": "--idle, in milliseconds",
        "/min_idle_ms": "--idle, in milliseconds",
        "/shards": "--shards", "/replicas_per_shard": "--replicas-per-shard",
        "/failure_domain": "--failure-domain", "/preferred_zones": "--preferred-zones",
        "/repair_wait_ms": "--repair-wait, in milliseconds", "/hold_ms": "--hold, in milliseconds",
        "/balance/measure": "--balance-by", "/balance/threshold_percent": "--balance-threshold",
        "/balance/window_ms": "--balance-window, in milliseconds", "/modes/shape": "--shape",
        "/modes/primaries": "--primaries", "/modes/load": "--load", "/owner": "--owner",
        "/host": "--host", "/zone": "--zone", "/at": "--at", "/point": "--point",
        "/backup_id": "--backup", "/cluster_id": "--from-cluster", "/cron": "cron",
        "/keep_count": "--keep", "/keep_ms": "--keep-for", "/name": "name",
    ]

    private var field: String { parameter ?? pointer ?? "" }
    private var location: String {
        Self.options[field] ?? String(field.trimmingPrefix("/parameters/"))
    }

    /// Whether the command line has another name for the field than the API.
    var isRenamed: Bool { location != field }

    /// The fault with the name that its location has on the command line.
    var line: String {
        location.isEmpty ? message : "\(location): \(message)"
    }
}
