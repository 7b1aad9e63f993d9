// `/v1/gossip/members`: this node's own SWIM table, for finding out why it suspects a member. Each
// node has another one.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer

extension ControlHandlers {
    func listGossipMembers(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("health")
        let health = try query.text("health")?.choice(\MemberHealth.name, at: "health")
        let reading = localReading
        let now = service.now()
        let view = reading.view
        let members = view.members.filter { health.admits($0.health) }
        let page = try request.page(of: members) { PageKey($0.id.description) }
        let document = GossipMemberListDocument(
            node_id: view.selfID.description, boot_epoch: view.boot.epoch,
            local_health_score: view.localHealthScore,
            members: page.items.map { GossipMemberDocument($0, now: now) },
            next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }
}

extension GossipMemberDocument {
    fileprivate init(_ member: MemberReport, now: Instant) {
        self.init(
            node_id: member.id.description, health: member.health.name,
            health_age_ms: member.since.age(at: now),
            boot_epoch: member.boot == .none ? nil : member.boot.epoch,
            incarnation: member.incarnation.value,
            last_heard_age_ms: member.lastHeardAt?.age(at: now),
            round_trip_us: member.roundTrip.map { $0.wholeNanoseconds / 1_000 },
            reached_by: member.reachedBy?.name, accuser_ids: member.accusers.map(\.description),
            suspicion_remaining_ms: member.suspicionDeadline.map { now.age(at: $0) },
            heard_bus_address: member.heardAddress?.busAuthority)
    }
}

extension ProbePath {
    fileprivate var name: String {
        switch self {
        case .direct: "direct"
        case .helper: "helper"
        case .stream: "stream"
        }
    }
}
