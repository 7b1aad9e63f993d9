package import EmberCluster

// The byte layout of the answer to whether a node is running twice, on a copy of its disk:
//
// CloneAnswer  u8: 0 unknown, 1 unsure, 2 alive: boot, address; 3 heard

/// The answer to ``BusRequest/findClone(of:_:)``: whether the replying member knows of a second
/// process with the same node ID, such as one started on a copy of the node's disk.
package enum CloneAnswer: Hashable, Sendable {
    /// The member knows no other process, and would know one if it existed.
    case unknown
    /// The member cannot say anything yet.
    case unsure
    /// The member has heard another process within a lease length. That process may have ended
    /// since.
    case heard
    /// The other process has answered after the question was asked, so it is alive.
    case alive(Boot, at: NodeAddress)
}

extension CloneAnswer: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .unknown: writer.uint8(0)
        case .unsure: writer.uint8(1)
        case .heard: writer.uint8(3)
        case .alive(let boot, let address): writer.kind(2, boot, address)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("clone") {
        case 0: self = .unknown
        case 1: self = .unsure
        case 2: self = .alive(try reader.value(), at: try reader.value())
        case 3: self = .heard
        case let kind: throw reader.error("clone", .unknownKind(UInt64(kind)))
        }
    }
}
