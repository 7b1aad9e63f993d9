// What only another node knows is fetched over the bus (DESIGN D8).

package import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Answers a request that another node has forwarded. The reply must be within the limits of
    /// ``ForwardedReply``.
    package typealias ForwardHandler = @Sendable (ForwardedRequest) async -> ForwardedReply

    /// Has the node that the request names answer it.
    ///
    /// - Throws: ``ClusterError/unknownNode(_:)``; ``ClusterError/overloaded`` or
    ///   ``ClusterError/notReady(_:)`` of either node.
    package func forward(
        _ request: ForwardedRequest, within timeout: Duration
    ) async throws(ClusterError) -> ForwardOutcome {
        guard
            case .forwarded(let outcome) = try await control.call(
                .forward(request, within: timeout))
        else { throw .internal("a forwarded request was answered as something else") }
        return outcome
    }
}
