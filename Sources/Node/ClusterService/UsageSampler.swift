import EmberCluster

/// The loop that fills this node's ``UsageHistory``.
package struct UsageSampler: Sendable {
    private let service: ClusterService

    package init(_ service: ClusterService) { self.service = service }

    /// Samples this node's usage until the task is cancelled.
    package func run() async {
        while !Task.isCancelled {
            await sample()
            await service.control.sleep(upTo: UsageSample.interval)
        }
    }

    /// Adds one sample to the history.
    ///
    /// Sampling fails while the node starts or stops, and while a slow script keeps it busy. These
    /// states are reported elsewhere, so the error is dropped. The history then has a gap instead
    /// of zeros or repeated values. Each sample has its own time, so rates across a gap are right.
    package func sample() async {
        guard let responder = try? service.published.responder else { return }
        let read = service.keys.countingKeys(responder.usage)
        guard let usage = try? await service.withKeys(isShort: true, read) else { return }
        responder.history.append(usage, at: service.now())
    }
}
