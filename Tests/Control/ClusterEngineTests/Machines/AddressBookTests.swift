@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

struct AddressBookTests {
    private let id = NodeID(high: 1, middle: 1, low: 1)
    private let listed = NodeAddress(host: "a", respPort: 1, httpPort: 2, busPort: 3)
    private let elsewhere = NodeAddress(host: "b", respPort: 1, httpPort: 2, busPort: 3)

    private var nodes: OrderedTable<ClusterNode> {
        var node = ClusterNode.primary(id, at: listed)
        node.raftID = 5
        return OrderedTable([node])
    }

    private func peer(boot: Boot, at address: NodeAddress) -> PeerIdentity {
        let cluster = ClusterID(high: 3, middle: 3, low: 3)
        return PeerIdentity(node: id, cluster: cluster, boot: boot, address: address)
    }

    @Test func `a member that has moved is answered where it speaks from`() {
        var book = AddressBook()
        book.list(nodes)
        #expect(book.address(of: RaftID(5), in: nodes) == listed)
        let hasMoved = book.follow(peer(boot: 2, at: elsewhere), listedAs: nodes[0], rumored: 2)
        #expect(hasMoved)
        #expect(book.address(of: RaftID(5), in: nodes) == elsewhere)
        let isOldOneFollowed = book.follow(
            peer(boot: 1, at: listed), listedAs: nodes[0], rumored: .none)
        #expect(!isOldOneFollowed)
        #expect(book.address(of: RaftID(5), in: nodes) == elsewhere, "an older process is ignored")
        let isStillAway = book.follow(peer(boot: 3, at: listed), listedAs: nodes[0], rumored: .none)
        #expect(!isStillAway)
        #expect(book.address(of: RaftID(5), in: nodes) == listed, "it is back")
        book.checkInvariants(against: nodes)
    }

    @Test func `a move is kept until the log has another address for that member`() {
        var book = AddressBook()
        var nodes = nodes
        book.list(nodes)
        _ = book.follow(peer(boot: 2, at: elsewhere), listedAs: nodes[0], rumored: 2)
        var node = nodes[0]
        node.zone = "east"
        nodes[id] = node
        book.list(nodes)
        #expect(book.address(of: RaftID(5), in: nodes) == elsewhere)
        node.address = NodeAddress(host: "c", respPort: 1, httpPort: 2, busPort: 3)
        nodes[id] = node
        book.list(nodes)
        #expect(book.address(of: RaftID(5), in: nodes) == node.address)
    }

    @Test func `before any entry is applied, members are where the disk says`() {
        var book = AddressBook()
        book.learn(nodes, applied: OrderedTable(), own: NodeID(high: 9, middle: 9, low: 9))
        #expect(book.address(of: RaftID(5), in: OrderedTable()) == listed)
        #expect(book.acquaintances == [listed])
        let isNewAddress = book.followMemberOnDisk(peer(boot: 1, at: elsewhere))
        #expect(isNewAddress)
        let isNewAgain = book.followMemberOnDisk(peer(boot: 1, at: elsewhere))
        #expect(!isNewAgain, "the address is known now")
        #expect(book.address(of: RaftID(5), in: OrderedTable()) == elsewhere)
    }
}
