/// How the network behaves when nobody interferes with it. Times in nanoseconds, chances per mille.
package struct NetworkConditions: Hashable, Sendable {
    /// Every message takes at least this long; default 100 µs, as in one rack.
    package var latencyMin: Int64 = 100_000
    /// Mean of the exponential part on top; default 300 µs. It is what reorders datagrams.
    package var latencyMean: Int64 = 300_000
    /// A lost datagram never arrives. A lost segment of a stream arrives late.
    package var loss = 0
    package var duplication = 0
    /// One bit of a datagram arrives flipped; its checksum must notice.
    package var corruption = 0
    /// How long a lost segment of a stream delays all behind it; default 200 ms, Linux' least.
    package var retransmission: Int64 = 200_000_000

    package init() {}
}
