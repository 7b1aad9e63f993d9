package import EmberCluster
package import RESPCodec

extension GlobMatcher {
    /// Writes the error for a request whose matcher is exhausted.
    package static func refuse(into reply: inout ReplyWriter) {
        reply.error("ERR the pattern takes too long to match; use a shorter one")
    }
}
