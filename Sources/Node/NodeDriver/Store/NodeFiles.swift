package import DurableLog

/// A node's durable files: a directory with one subdirectory for each Raft log. The server
/// implements it over the file system, the simulator over a disk that crashes. The *generation* of
/// a log rises each time the node enters another cluster, or is readmitted to its own.
///
///     identity          who the node is, and how often it has started (AtomicFile)
///     begun             the newest generation whose log has held something (AtomicFile)
///     distrusted        the generation whose log is not all that was promised in it (AtomicFile)
///     log-GENERATION/   the Raft log of the cluster that the generation is in (DurableLog)
package protocol NodeFiles {
    associatedtype Storage: Disk

    /// The settings for the files of the Raft logs.
    var logSettings: LogSettings { get }

    /// The top directory. Its listing includes the directories of the logs.
    var root: Storage { get }

    /// Returns the directory of the Raft log with this number, and durably creates it if it is
    /// missing.
    func logDirectory(generation: UInt64) throws(DiskError) -> Storage

    /// Removes a log with everything in it; one that is not there is no error.
    func removeLogDirectory(generation: UInt64) throws(DiskError)
}

extension NodeFiles {
    package var logSettings: LogSettings { LogSettings() }
}
