// Other targets count too, and this one cannot import them. They add a `MetricsSource` here.

import ClusterEngine
import ClusterService
import HostSystem
import Synchronization

/// Puts the page of `/metrics` together.
final class MetricsCollector: Sendable {
    let http = HTTPMetrics()
    private let failovers = FailoverMetrics()
    private let operations = OperationMetrics()
    /// These two count from view to view. An older view after a newer one would count twice.
    private let counting = Mutex(())
    /// The series that grow with the nodes and shards of the cluster, or take a walk over them.
    private let cluster = ViewCache<Bool, MetricsText>()
    private let sources = Mutex<[MetricsSource]>([])

    func add(_ more: [MetricsSource]) {
        sources.withLock { $0 += more }
    }

    func scrape(_ service: ClusterService, _ about: ControlAPI.Settings.About) -> ByteBlock {
        var page = MetricsText()
        page.family("ember_build_info", .gauge, "Always 1; the labels describe the build.")
        page.sample(["version": about.version, "commit": about.commit ?? "", "api": "v1"], 1)
        ClusterMetrics.write(service, to: &page)
        counting.withLock { _ in
            let view = service.view.withPreview
            let now = service.wallMilliseconds()
            page.append(
                cluster.value(for: view.exportsAllShards, in: view, at: now) {
                    write(view, service.latestPlan(in: view), at: now)
                })
            OperationMetrics.writeAges(view.state, at: now, to: &page)
            ExportMetrics.write(view.state, of: service, at: now, to: &page)
            MaintenanceMetrics.write(view, at: now, to: &page)
        }
        http.write(to: &page)
        for source in sources.withLock({ $0 }) { source(&page) }
        ProcessMetrics.write(to: &page)
        return ByteBlock(page.text.utf8)
    }

    private func write(_ view: ClusterView, _ plan: ClusterPlan?, at now: Int64) -> MetricsText {
        var page = MetricsText()
        ClusterMetrics.writeCluster(view, to: &page)
        failovers.write(view, at: now, to: &page)
        SpecMetrics.write(plan, in: view, to: &page)
        ArchiveMetrics.write(view, at: now, to: &page)
        operations.write(view, to: &page)
        return page
    }
}
