import EmberCluster
import GossipProtocol
import WireCodec

extension ClusterEngine {
    /// An import or an export runs in one process, which ends the job itself. When that process is
    /// gone, the leader ends it.
    mutating func watchCopy(_ job: Job, _ request: some CopyRequest, at now: Instant) {
        guard let reason = endOfProcess(of: request) else { return }
        // The node may have lost its keys with its process, which the log learns only later. A new
        // export would then delete the only copy.
        let advice =
            job.exportRequest == nil ? "start it again" : "the target keeps the keys that it has"
        let error = ClusterError.notReady(
            "the operation was running on node \(request.node), which \(reason); \(advice)")
        let status: Job.Status = job.copyPhase == .cancelling ? .cancelled : .failed(error)
        proposeInternally(.endJob(job.id, status, at: clock.wallTime(at: now)), at: now)
    }

    /// Why the process that runs the copy is gone, for the error message; nil while it may still
    /// run.
    private func endOfProcess(of request: some CopyRequest) -> String? {
        guard state.nodes[request.node] != nil else { return "has left the cluster" }
        let newest =
            request.node == local.id ? local.boot : newestBoot(of: request.node) ?? request.boot
        if newest != request.boot, newest.epoch >= request.boot.epoch { return "has restarted" }
        let health = request.node == local.id ? .alive : gossip.health(of: request.node)
        return health?.isPresent == false ? "is down" : nil
    }
}
