/// A member that Redis clients cannot use properly, although it does its job in the cluster (see
/// "Health is what clients experience" in RESPAdapter/DESIGN.md).
///
/// It changes the cluster's health. Unlike an ``Impairment`` it causes no failover, because a new
/// primary would get the same load, or have the same bad certificate.
public struct ClientProblem: Identifiable, Hashable, Sendable {
    /// The ways in which a node can fail its clients.
    public struct Symptoms: OptionSet, Hashable, Sendable {
        /// One bit for each symptom.
        public let rawValue: UInt8

        /// Creates a set from its bits. Unknown bits are not rejected.
        public init(rawValue: UInt8) { self.rawValue = rawValue }

        /// Requests keep waiting longer than ``ClusterSettings/slowLatency``.
        public static let slow = Self(rawValue: 1)
        /// New clients cannot connect. The node's readiness checks say why.
        public static let lockedOut = Self(rawValue: 2)
        package static let all: Self = [.slow, .lockedOut]
    }

    /// The member.
    public let id: NodeID
    /// The ways in which the member fails its clients; never empty.
    public let symptoms: Symptoms

    /// Creates the record of a member's symptoms, without validating them.
    public init(of node: NodeID, _ symptoms: Symptoms) {
        id = node
        self.symptoms = symptoms
    }
}

extension ClusterState {
    /// The members with this symptom, in ascending order.
    package func nodes(with symptom: ClientProblem.Symptoms) -> [NodeID] {
        clientProblems.filter { $0.symptoms.contains(symptom) }.map(\.id)
    }
}
