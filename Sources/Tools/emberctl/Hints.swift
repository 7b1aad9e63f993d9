// What to do about a refusal, as a command of emberctl. The nodes' own texts name REST requests.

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
        // The message about a foreign server has its own advice.
        case .nodeUnreachable? where message.contains("the TLS connection failed"): nil
        case .nodeUnreachable? where message.contains("the certificate"):
            "the nodes verify each other's certificates for this operation; replace them first"
        case .nodeUnreachable?:
            "check that the node is running, and that the other nodes can reach its port"
        case .sourceUnreadable? where message.contains("AUTH") || message.contains("WRONGPASS"):
            message.contains("(the sentinel ")
                ? """
                provide the sentinel's credentials with --sentinel-password-file and \
                --sentinel-username
                """
                : "provide the source's credentials with --password-file and --username"
        case .targetUnusable? where message.contains("AUTH") || message.contains("WRONGPASS"):
            "provide the target's credentials with --password-file and --username"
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

    /// The fault as the node words it.
    var line: String { line(at: parameter ?? pointer ?? "") }

    /// The fault with the name that its location has on the command line.
    var lineInOurTerms: String {
        let location = parameter ?? pointer ?? ""
        return line(at: Self.options[location] ?? String(location.trimmingPrefix("/parameters/")))
    }

    private func line(at location: String) -> String {
        location.isEmpty ? message : "\(location): \(message)"
    }
}

extension String {
    /// Parts of the API that the texts of nodes name, and their names in `emberctl`.
    private static let terms: KeyValuePairs<String, String> = [
        "POST /v1/cluster/bootstrap": "'emberctl cluster create'",
        "POST /v1/drains": "'emberctl node drain'",
        "first, with POST /v1/failovers": "first, with 'emberctl failover'",
        "PUT /v1/nodes/{id}/replication": "'emberctl node replicate'",
        "PUT /v1/cluster/feature_level": "'emberctl upgrade finalize'",
        "PUT /v1/cluster/spec": "'emberctl spec set'",
        "PATCH /v1/cluster/spec": "'emberctl spec set'",
        "GET /v1/cluster/plan": "'emberctl spec plan'",
        "POST /v1/cluster/plan": "'emberctl spec apply'",
        "GET /v1/set_aside": "'emberctl set-aside list'",
        "GET /v1/maintenance_windows": "'emberctl maintenance list'",
        "PUT /v1/nodes/{id}/voting": "'emberctl raft voting'",
        "GET /v1/archive": "'emberctl archive status'",
        "POST /v1/archive/reset": "'emberctl archive reset'",
        "set allow_eviction": "add --allow-eviction",
        "with writers_stopped": "with --writers-stopped",
        "writers_stopped and verify": "--writers-stopped and --verify",
        "writers_stopped applies": "--writers-stopped applies",
        "set close_slots": "add --close-slots",
        "set on_conflict to keep": "add --on-conflict keep",
        "set merge and upload.keep_existing": "add --on-conflict keep or replace",
        "GET /v1/whoami": "'emberctl whoami'",
        "GET /v1/operations": "'emberctl operation list'",
        "GET /v1/nodes": "'emberctl node list'",
        "GET /v1/tokens": "'emberctl token list'",
        #""merge": true"#: "--merge",
        "set is_leaving on": "run 'emberctl node set --leaving' for",
        "set all_keys to true": "add --all-keys",
    ]

    /// The text of a node, with commands of `emberctl` in place of requests.
    var inOurTerms: String { Self.terms.reduce(self) { $0.replacing($1.key, with: $1.value) } }
}
