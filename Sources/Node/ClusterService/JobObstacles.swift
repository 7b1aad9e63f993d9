package import ClusterEngine
package import EmberCluster
import GossipProtocol

extension ClusterView {
    /// The reasons why a job does not go on, causes first.
    package func obstacles(of job: Job) -> [JobObstacle] {
        guard !job.status.isEnded, let kind = job.kind.served else { return job.obstacles }
        return kind.obstacles(of: job, in: self)
    }

    /// The error of a failed job, or the first obstacle of a running one.
    package func trouble(of job: Job) -> String? {
        if case .failed(let error) = job.status { return "\(error)" }
        return obstacles(of: job).first.map { "\($0.reason)" }
    }

    /// Nil if the shard has a primary that does its work.
    func obstacle(in shard: Shard, to work: String) -> JobObstacle? {
        let address = state.address(of: shard.primary) ?? "its primary"
        let message: String
        if !([shard.primary] + shard.replicas).contains(where: { health(of: $0).isPresent }) {
            message =
                "no node of shard \(shard.id.short) is alive; the \(work) goes on when "
                + "\(address) is back, or can be cancelled"
        } else if !health(of: shard.primary).isPresent {
            message =
                "the primary of shard \(shard.id.short) does not answer; the \(work) goes on "
                + "when a replica has taken over, or \(address) is back; see "
                + "GET /v1/shards/\(shard.id)/failover_preview"
        } else if state.outage(of: shard)?.kind == .unserved {
            message =
                "the primary of shard \(shard.id.short) is alive and serves nothing; see "
                + "/readyz?verbose of \(address)"
        } else {
            return nil
        }
        return JobObstacle(
            address: address,
            reason: .blocked(by: .primaryUnreachable, of: "shard:\(shard.id)", message: message))
    }
}
