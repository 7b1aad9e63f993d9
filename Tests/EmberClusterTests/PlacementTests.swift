import EmberCluster
import Testing

struct PlacementTests {
    private func arrange(hosts: [String], zones: [String], replicas: Int) -> [[Int]] {
        let nodes = hosts.enumerated().map {
            JoinTarget(host: $1, respPort: UInt16(7_000 + $0), busPort: 1)
        }
        return BootstrapManifest(nodes: nodes, replicasPerShard: replicas).placement(zones: zones)
    }

    @Test func `where nothing else decides, the first nodes are the primaries`() {
        let hosts = Array(repeating: "h", count: 6)
        let zones = Array(repeating: "", count: 6)
        #expect(arrange(hosts: hosts, zones: zones, replicas: 1) == [[0, 3], [1, 4], [2, 5]])
        let mixed = ["a", "b", "a", "c", "b", "a"]
        #expect(arrange(hosts: hosts, zones: mixed, replicas: 0) == (0..<6).map { [$0] })
    }

    @Test func `the nodes that are left over are those of the most crowded zones and hosts`() {
        let none = Array(repeating: "", count: 5)
        #expect(arrange(hosts: none, zones: none, replicas: 2) == [[0, 1, 2]])
        #expect(
            arrange(hosts: ["a", "a", "b", "b", "c"], zones: none, replicas: 2) == [[0, 2, 4]])
        #expect(
            arrange(hosts: none, zones: ["a", "a", "a", "b", "c"], replicas: 2) == [[0, 3, 4]])
    }

    @Test func `hosts stand in for zones, and each gets a primary`() {
        let hosts = ["a", "a", "b", "b", "c", "c"]
        let shards = arrange(hosts: hosts, zones: hosts.map { _ in "" }, replicas: 1)
        #expect(shards.map { $0.map { hosts[$0] } } == [["a", "b"], ["b", "c"], ["c", "a"]])
    }

    @Test func `no shard has more members in a zone than it must`() {
        var generator = SplitMix64(seed: 27)
        for _ in 0..<300 {
            let count = Int.random(in: 1...8, using: &generator)
            let replicas = Int.random(in: 1...3, using: &generator)
            let zones = (0..<count * (replicas + 1)).map { _ in
                "z\(Int.random(in: 0...3, using: &generator))"
            }
            let shards = arrange(hosts: zones.map { _ in "h" }, zones: zones, replicas: replicas)
            #expect(shards.joined().sorted() == Array(zones.indices))
            for zone in Set(zones) {
                let least = (zones.count { $0 == zone } + count - 1) / count
                let most = shards.map { $0.count { zones[$0] == zone } }.max()
                #expect(most == least, "\(zones): \(shards)")
            }
        }
    }
}
