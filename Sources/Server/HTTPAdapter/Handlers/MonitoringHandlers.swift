// What monitoring asks any one node about the whole cluster: its findings, and its scrape targets.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func listFindings(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("severity", "code")
        let severity = try query.choice("severity", of: Finding.Severity.self)
        let code = try query.choice("code", of: Finding.Code.self)
        let reading = localReading
        let service = service.acting(for: try caller(of: request))
        let all = await service.findings(in: reading.view, release: about.version)
        // A client that watches one code must see it also where it is a part of another finding.
        let findings = (code == nil ? all.merged : all).filter {
            severity.admits($0.severity) && code.admits($0.code)
        }
        let page = try request.page(of: findings) { PageKey("\($0.severity.rank)\($0.id)") }
        // If any node would do, the leader is named, so that all nodes propose the same line.
        let anyNode = reading.view.leader?.id ?? reading.view.selfID
        return try reply(
            FindingListDocument(
                findings: page.items.map { FindingDocument($0, reading.view, anyNode: anyNode) },
                next_page_token: page.nextToken), from: reading)
    }

    func dismissFinding(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.dismissFinding(request.parameter("id")).replying {
            if $0 { return try changeResult() }
            throw missing(
                """
                This finding does not exist or cannot be dismissed. Most findings clear only when \
                their cause is fixed.
                """)
        }
    }

    func getScrapeTargets(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let reading = localReading
        let state = reading.view.state
        // After an error Prometheus keeps the targets that it has. After a wrong list it does not.
        guard reading.view.selfNode != nil, state.nodes.count > 1 || state.slots.assignedCount > 0
        else { throw problem(.notReady("this node has not joined a cluster and has no slots")) }
        let spares = state.spares
        // Dead members stay in the list, so that their `up` is 0.
        let groups = state.nodes.filter { $0.address != .none }.map { node in
            let url = node.baseURL.split(separator: "/")
            return TargetGroupDocument(
                targets: [String(url[1])],
                labels: [
                    "__scheme__": String(url[0].dropLast()),
                    "__meta_ember_cluster_id": state.id.description,
                    "__meta_ember_node_id": node.id.description,
                    "__meta_ember_address": node.address.respAuthority,
                    "__meta_ember_shard_id": node.shard.description,
                    "__meta_ember_role": MemberRole(of: node.id, in: state, spares: spares)
                        .rawValue,
                    "__meta_ember_zone": node.zone,
                ])
        }
        return try reply(groups, from: reading)
    }
}

extension FindingDocument {
    fileprivate init(_ finding: Finding, _ view: ClusterView, anyNode: NodeID) {
        let forms = finding.commands.all.map { remedy in
            RemedyForms(remedy) { node in
                view.state.nodes[node ?? anyNode]?.baseURL ?? "http://HOST:PORT"
            }
        }
        self.init(
            id: finding.id, code: finding.code.rawValue, severity: finding.severity.rawValue,
            subject: finding.subject, started_at: RFC3339.string(milliseconds: finding.since ?? 0),
            evidence: finding.evidence, remedy: finding.remedy, commands: forms.map(\.command),
            commands_kind: finding.commands.kind.rawValue)
        facts = finding.facts.isEmpty ? nil : finding.facts
        requests = forms.compactMap(\.request)
        emberctl_commands = forms.map(\.emberctl)
    }
}
