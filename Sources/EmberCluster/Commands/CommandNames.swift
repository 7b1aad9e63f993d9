extension ClusterCommand {
    /// Its name in logs and metrics.
    public var name: String {
        switch self {
        case .found: "form"
        case .updateNode: "update_node"
        case .removeNode: "remove_node"
        case .assignSlots: "assign_slots"
        case .unassignSlots: "unassign_slots"
        case .releaseSlots: "release_slots"
        case .bumpEpoch: "bump_epoch"
        case .seal: "seal"
        case .unseal: "unseal"
        case .createJob: "create_job"
        case .advanceJob: "advance_job"
        case .endJob: "end_job"
        case .once, .guarded, .requested: action.name
        case .audit: "audit"
        case .batch: "batch"
        case .labelNode: "label_node"
        case .announceTLS: "announce_tls"
        case .formation(.promise): "promise_founding"
        case .formation(.decide): "decide_founding"
        case .formation(.layOut): "lay_out_shards"
        case .formation(.layOutDatabases): "lay_out_databases"
        case .formation(.enroll): "enroll_newcomer"
        case .formation(.finish): "finish_newcomer"
        case .preferVoting: "prefer_voting"
        case .readmitNode: "readmit_node"
        case .rejoinNode: "rejoin_node"
        case .admitProcess: "admit_process"
        case .admitNode: "admit_node"
        case .cancelJoin: "cancel_join"
        case .arriveNode: "arrive_node"
        case .blockJob: "block_job"
        case .raiseLevel: "set_feature_level"
        case .replicate: "replicate"
        case .setInSync: "set_in_sync"
        case .failOver: "fail_over"
        case .configure: "configure"
        case .expireLeases: "expire_leases"
        case .describeNode: "describe_node"
        case .automate(.pause): "pause"
        case .automate(.resume): "resume"
        case .automate(.noteFailures): "record_failures"
        case .automate(.adaptLease): "adapt_lease"
        case .automate(.reportKeys): "report_keys"
        case .automate(.reportUncleanRestart): "report_unclean_restart"
        case .automate(.confirmSwitch): "confirm_sync"
        case .automate(.skip): "skip_failover"
        case .automate(.acknowledge): "acknowledge_failover"
        case .automate(.specify(let spec)): spec == nil ? "delete_spec" : "set_spec"
        case .automate(.diagnose): "report_impairments"
        case .automate(.report): "report_outages"
        case .pauseSlots: "pause_slots"
        case .moveSlots: "move_slots"
        case .resumeSlots: "resume_slots"
        case .updateJob(_, let update): update.content.name
        case .changeFunctions(.load(let libraries, _)):
            libraries.isEmpty ? "flush_libraries" : "set_library"
        case .changeFunctions(.delete): "delete_library"
        case .changeArchive(let change): change.name
        case .changeClosure(let change):
            if case .confirm = change.step { "confirm_closure" } else { "reopen_slots" }
        case .openSlot: "open_slot"
        case .closeSlot: "close_slot"
        case .changeAccess(.setUsers): "set_user"
        case .changeAccess(.deleteUsers): "delete_user"
        case .changeAccess(.createToken): "create_token"
        case .changeAccess(.deleteToken): "delete_token"
        case .changeAccess(.restore): "restore_users"
        }
    }
}

extension ApplyOutcome {
    /// The outcome's name for log messages. For a refusal, it includes the reason.
    public var name: String {
        switch self {
        case .changed: "changed"
        case .unchanged: "unchanged"
        case .job(let id): "job \(id)"
        case .refused(let error): "refused: \(error)"
        }
    }
}
