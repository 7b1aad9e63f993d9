import ClusterService
import EmberCluster

extension World {
    func startFunctionClients() {
        for number in 0..<plan.clients.functions {
            let random = streams.stream("function client \(number)")
            start(FunctionClient(world: self, random: random), pause: 2)
        }
    }
}

/// Loads and deletes function libraries through any node. The clients use few names, so their
/// requests collide.
private struct FunctionClient: ServiceClient {
    let world: World
    var random: SplitMix64

    mutating func ask(_ api: ServiceAPI, at node: SimNode) async {
        do throws(ClusterError) { try await send(to: api.service) } catch {
            world.trace(.client, node, 0) { "a change of functions has failed: \(error)" }
        }
    }

    private mutating func send(to service: ClusterService) async throws(ClusterError) {
        switch random.below(20) {
        case 0: try await service.flushFunctions()
        case 1..<9: try await service.deleteFunctions(ofLibrary: drawName())
        case 9..<16: _ = try await service.loadFunctions([drawLibrary()], .append)
        case 16..<19: _ = try await service.loadFunctions([drawLibrary()], .replace)
        default:
            let policy = random.pick(FunctionChange.Policy.allCases)
            _ = try await service.loadFunctions([drawLibrary(), drawLibrary()], policy)
        }
    }

    private mutating func drawName() -> String { random.pick(["a", "b", "c"]) }

    private mutating func drawLibrary() -> [UInt8] {
        let function = random.pick(["f", "F", "g", "h", "i", "j"])
        let code = """
            #!lua name=\(drawName())
            redis.register_function('\(function)', function() return \(random.below(3)) end)
            """
        return Array(code.utf8)
    }
}
