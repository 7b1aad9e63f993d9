import ClusterEngine
import ClusterService
import EmberCluster

/// A client that writes to one node for as long as that node takes itself for a primary. Each node
/// has a probe of its own, so a request that hangs at a former primary does not hide its successor.
struct WriteProbe {
    /// Between a reply and the next request, in nanoseconds.
    private static let interval: Int64 = 100_000_000

    private let node: Int
    private let client: DataClient

    init(of node: Int, _ streams: RandomStreams) {
        self.node = node
        client = DataClient(number: 2_000 + node, random: streams.stream("probe \(node)"))
    }

    func send(in world: World) {
        guard let routing = world.nodes[node].process?.published.routing,
            let key = History.watchedSlots.firstIndex(where: { routing.isOwnedHere($0) })
        else { return world.schedule(.probe(self), at: world.time + Self.interval) }
        let value = Array("\(client.nextValue())".utf8)
        let request = DataRequest(
            client: client, key: key,
            commands: [[Array("SET".utf8), client.key("value", at: key), value]])
        request.probe = self
        world.schedule(
            .request(request, node: node), at: world.time + world.drawClientLatency(client))
    }

    func receive(_ reply: DataReply, to request: DataRequest, in world: World) {
        if case .reply(let bytes, _, _, _) = reply, bytes.first == UInt8(ascii: "+") {
            world.autopilotRun.service.noteWrite(to: request.slot, at: world.time)
        } else if world.plan.lasting == .stalls {
            world.checker(StallChecker.self)?.refused(reply, to: request, by: node, in: world)
        }
        world.schedule(.probe(self), at: world.time + Self.interval)
    }
}
