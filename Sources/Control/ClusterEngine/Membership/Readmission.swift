import EmberCluster

/// This node's way back into the Raft group when its disk cannot be trusted.
/// `ClusterEngine+Readmission` describes the protocol.
struct Readmission: Sendable {
    /// Recognises the entry that readmits this node; nil while the node is a member as before.
    private(set) var nonce: UInt64?
    /// The latest process of this node that others have seen.
    private var lastBoot = Boot.none
    /// The process that the log named during the last search for clones; nil without a search.
    private var searchedBoot: Boot?

    var isPending: Bool { nonce != nil }

    /// Begins, unless it is pending already.
    ///
    /// - Parameter boot: A process of this node that others may know.
    mutating func begin(after boot: Boot, using random: inout SplitMix64) {
        lastBoot = isPending ? max(lastBoot, boot) : boot
        nonce = nonce ?? random.next()
    }

    /// Another process of this node says that it is alive only when the log names it. So the search
    /// is repeated when the log has admitted one since.
    ///
    /// - Parameter named: The process that the log names now.
    mutating func mustSearchAgain(named: Boot?, isSearching: Bool) -> Bool {
        if isSearching { searchedBoot = named }
        return searchedBoot != nil && searchedBoot != named
    }

    /// A boot that is later than any that other members know; nil unless it is pending.
    func nextBoot(of own: Boot) -> Boot? { isPending ? lastBoot.next(nonce: own.nonce) : nil }
}
