// Decides which of two clusters joins the other (see "Joining" in ClusterEngine/DESIGN.md). The
// rule depends only on how the two sides describe themselves, so both reach the same conclusion. A
// node is *sealed* once it has recorded in its log that it will join a certain cluster.

import EmberCluster
import WireCodec

enum JoinRule {
    enum Verdict: Equatable, Sendable {
        /// Both are in one cluster already.
        case alreadyTogether
        case leftJoins
        case rightJoins
        case refused(JoinRefusal)
    }

    /// Decides which side joins the other. `left` has asked for the meeting and `right` was asked.
    ///
    /// 1) The larger cluster survives: only a cluster of one can be sealed and taken in.
    /// 2) The cluster that invites survives. If both invite, the one with the smaller id survives.
    /// 3) If neither invites, a cluster that admits others survives; then one that has users; then
    ///    one that has functions; then one that serves slots; then the one that was asked. So a
    ///    chain of nodes that each meet the previous one becomes one cluster.
    /// 4) A seal is a promise: a sealed node joins its target and invites nobody else. If two are
    ///    sealed for each other, the one with the larger cluster id joins.
    /// 5) A node that has users or functions joins only a cluster with the same ones.
    static func verdict(left: Introduction, right: Introduction) -> Verdict {
        if left.identity.cluster == right.identity.cluster { return .alreadyTogether }
        let apart = Verdict.refused(.apart(here: left.outline, there: right.outline))
        if left.nodeCount > 1, right.nodeCount > 1 { return apart }
        if let verdict = promised(left: left, right: right) { return verdict }
        if left.intent == .invite, right.nodeCount > 1 { return apart }
        if left.intent == .confirm, left.nodeCount > 1 { return apart }
        let overlap = left.slots.intersection(right.slots)
        guard overlap.isEmpty else { return .refused(.overlap(overlap.ranges)) }
        let isLeft = isLeftJoining(left, right)
        let (joiner, target) = isLeft ? (left, right) : (right, left)
        guard joiner.credentials == 0 || joiner.credentials == target.credentials else {
            return .refused(.discardsUsers)
        }
        guard joiner.functions == 0 || joiner.functions == target.functions else {
            return .refused(.discardsFunctions)
        }
        return isLeft ? .leftJoins : .rightJoins
    }

    private static func isLeftJoining(_ left: Introduction, _ right: Introduction) -> Bool {
        switch left.intent {
        case .confirm: return true
        case .invite:
            return left.nodeCount == 1 && right.isInviting
                && right.identity.cluster < left.identity.cluster
        case .meet:
            if left.nodeCount != right.nodeCount { return left.nodeCount < right.nodeCount }
            if left.isInviting != right.isInviting { return right.isInviting }
            if (left.credentials == 0) != (right.credentials == 0) { return left.credentials == 0 }
            if (left.functions == 0) != (right.functions == 0) { return left.functions == 0 }
            return left.slots.isEmpty || !right.slots.isEmpty
        }
    }

    private static func promised(left: Introduction, right: Introduction) -> Verdict? {
        let leftCluster = left.identity.cluster
        let rightCluster = right.identity.cluster
        switch (left.sealedFor, right.sealedFor) {
        case (nil, nil): return nil
        case (rightCluster?, leftCluster?):
            return leftCluster > rightCluster ? .leftJoins : .rightJoins
        case (rightCluster?, nil): return .leftJoins
        case (nil, leftCluster?): return .rightJoins
        case (let target?, _): return .refused(.sealed(target: target))
        case (nil, let target?): return .refused(.sealed(target: target))
        }
    }
}

extension Introduction {
    fileprivate var outline: ClusterOutline {
        ClusterOutline(nodeCount: Int(nodeCount), members: [identity.address] + others)
    }
}
