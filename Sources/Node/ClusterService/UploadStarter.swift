import ClusterEngine
import EmberCluster
import KeyImport

/// The loop that starts the upload jobs that belong to this process. The request that created such
/// a job may never have learned that it was committed. Uploads need no password, so they can start
/// without that request.
package struct UploadStarter: Sendable {
    private let service: ClusterService

    package init(_ service: ClusterService) { self.service = service }

    /// Starts uploads until the task is cancelled.
    package func run() async {
        while !Task.isCancelled {
            for job in service.view.state.jobs where job.importRequest?.upload != nil {
                service.begin(job, ImportCredentials())
            }
            await service.control.sleep(upTo: .seconds(1))
        }
    }
}
