import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster

/// An import or an export in the document of its operation. Only the node that runs it knows its
/// progress, and why it stalls.
protocol DocumentedCopy: DocumentedJob, CopyRequest {
    /// The other side.
    var subject: String { get }
    /// Of the blocker that says why no keys are copied at the moment.
    var stallCode: BlockerCode { get }

    /// Sets its members of the document and of `request`.
    func show(
        _ status: ImportStatus, of id: JobID, in document: inout OperationDocument,
        _ state: ClusterState)
}

extension DocumentedCopy {
    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.subject = subject
        // Its own blockers come last. They are whole clauses, and "Not ready" would mislead.
        for (index, own) in zip(document.blockers.indices.suffix(job.blockers.count), job.blockers)
        {
            document.blockers[index].message = own.reason.clause
        }
        let progress = reader.isListed ? nil : reader.service.imports.progress(of: job.id)
        let state = reader.view.state
        add(ImportStatus(of: job, progress, in: state), of: job, to: &document, in: state)
        addLossOfKeys(of: job, to: &document, for: reader)
    }

    func hasRemoteProgress(_ job: Job, in view: ClusterView) -> Bool { node != view.selfID }

    func addRemoteProgress(
        of job: Job, to document: inout OperationDocument, for reader: OperationReader
    ) async {
        let state = reader.view.state
        guard let status = await reader.service.status(ofCopy: job, in: state) else { return }
        add(status, of: job, to: &document, in: state)
    }

    /// An export that has ended with its node cannot know that the node has lost its keys too.
    private func addLossOfKeys(
        of job: Job, to document: inout OperationDocument, for reader: OperationReader
    ) {
        guard case .failed(.notReady) = job.status, job.exportRequest != nil,
            reader.view.state.latestExport?.id == job.id,
            let loss = reader.service.lossOfKeys(in: reader.view), var error = document.error
        else { return }
        error.detail += " The target may have the only copy of some keys: \(loss.evidence)."
        error.retryable = false
        document.error = error
    }

    private func add(
        _ status: ImportStatus, of job: Job, to document: inout OperationDocument,
        in state: ClusterState
    ) {
        show(status, of: job.id, in: &document, state)
        guard let trouble = status.trouble else { return }
        document.blockers.append(
            BlockerDocument(code: stallCode.rawValue, subject: subject, message: trouble))
    }
}

extension ValueComparisonDocument {
    init(_ comparison: ValueComparison) {
        self.init(keys: comparison.keyCount, differences: comparison.differenceCount)
    }
}
