import ClusterEngine
package import EmberCluster
import Glibc
import NodeDriver

extension DataDirectory {
    /// The feature level that the node in this directory has recorded. It neither locks nor changes
    /// the directory.
    ///
    /// - Returns: Nil for a new node, and for a directory that a start would refuse.
    package static func featureLevel(at path: String) -> FeatureLevel? {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        let disk = FileDisk(descriptor: descriptor, isShared: true)
        return (try? NodeStore<DataDirectory>.identityFile(on: disk))?.level
    }
}
