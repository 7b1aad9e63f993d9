// Changes that share one entry (see "Nodes that join together share their entries" in
// ClusterEngine/DESIGN.md).

extension ClusterCommand {
    /// The most changes in a ``batch(_:)``.
    public static let batchLimit = 1_024

    /// The changes of an entry: those of a ``batch(_:)``, or else the command itself.
    public var parts: [ClusterCommand] {
        if case .batch(let parts) = self { parts } else { [self] }
    }

    /// Whether the change may be a part of a batch.
    ///
    /// All parts have the same index, so a change that derives an id from its index needs an entry
    /// of its own. So does a client's request, whose audit record is found by its index.
    package var isShareable: Bool {
        switch change {
        case .arriveNode, .replicate, .setInSync, .advanceJob, .endJob, .formation(.enroll),
            .formation(.finish):
            true
        default: false
        }
    }

    /// When the leader has appended the entry; see ``ProposalStamp/time``.
    package var time: Int64? {
        if case .batch(let parts) = self { parts.first?.time } else { stamp?.time }
    }
}

extension ClusterState {
    /// Applies the changes in their order. One that is refused does not affect the others.
    mutating func apply(batch parts: [ClusterCommand], at index: Revision) -> ApplyOutcome {
        guard parts.allSatisfy({ $0.stamp != nil && $0.isShareable }) else {
            return .refused(.unsupported("the batch has a change that needs an entry of its own"))
        }
        var hasChanged = false
        for part in parts {
            if makeOnce(part, at: index) == .changed { hasChanged = true }
        }
        return hasChanged ? .changed : .unchanged
    }

    /// The outcome of a part of the batch that has just been applied at `index`; nil if the batch
    /// was refused as a whole.
    package func outcome(ofPart part: ClusterCommand, at index: Revision) -> ApplyOutcome? {
        part.stamp.flatMap {
            proposals.record(of: $0)?.outcome ?? proposals.verdict(on: $0, at: index)
        }
    }
}
