extension VoterWaitDocument {
    /// The conditions that this version knows.
    public enum Reason: String, Sendable, CaseIterable {
        /// A learner does not have all of the log yet.
        case catchUp = "catch_up"
        /// A learner must stay alive for longer.
        case stability
        /// A voter is dead, and no node can take its place.
        case replacement
        /// Too few voters are alive for any change.
        case quorum
        /// The last change is not committed yet.
        case change
    }
}
