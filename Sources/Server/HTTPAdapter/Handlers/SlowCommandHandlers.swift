// `/v1/slow_commands`: the command logs of all nodes.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import Keyspace

extension ControlHandlers {
    func getSlowCommands(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let parameters = try request.query("node_id", "kind", "order_by", "top_count")
        let query = SlowCommandQuery(
            kind: try parameters.text("kind")?.choice(\CommandLog.Kind.name, at: "kind"),
            order: try parameters.choice("order_by", of: SlowCommandQuery.Order.self) ?? .newest,
            count: try parameters.integer("top_count", in: 1...SlowCommandQuery.countLimit) ?? 20)
        let reading = localReading
        let only = try memberID(ifGiven: parameters.text("node_id"), at: "node_id", from: reading)
        let nodes = only.map { [$0] } ?? reading.view.state.nodes.map(\.id)
        let service = service.acting(for: try caller(of: request))
        let (commands, unreported) = await service.slowCommands(query, of: nodes, in: reading.view)
        let document = SlowCommandsDocument(
            commands: commands.map {
                SlowCommandDocument($0.command, on: $0.node, showsKeys: service.mayReadKeys)
            },
            unreported_node_ids: unreported.map(\.description))
        return try reply(document, from: reading)
    }
}

extension CommandLog.Kind {
    fileprivate var name: String {
        switch self {
        case .slow: "slow"
        case .largeRequest: "large_request"
        case .largeReply: "large_reply"
        }
    }
}

extension SlowCommandDocument {
    fileprivate init(_ slow: SlowCommand, on node: NodeID, showsKeys: Bool) {
        let logged = slow.command
        let start = logged.endedAt - logged.duration.wholeMilliseconds
        self.init(
            node_id: node.description, kinds: slow.kinds.map(\.name), is_running: slow.isRunning,
            started_at: RFC3339.string(milliseconds: start),
            duration_us: CommandLog.Kind.slow.measure(of: logged), command: logged.name,
            script: logged.script, slot: logged.slot?.index,
            request_bytes: logged.requestByteCount, reply_bytes: logged.replyByteCount,
            client_id: logged.clientID, client_address: logged.clientAddress,
            client_name: logged.clientName, user: logged.user)
        guard showsKeys else { return }
        key = logged.key.map { KeyNameDocument($0, limit: LoggedCommand.keyByteLimit) }
        let nameWordCount = logged.name.contains("|") ? 2 : 1
        arguments = logged.words.dropFirst(nameWordCount).map { KeyNameDocument($0) }
    }
}
