import BusSecurity
import EmberCluster
import HostSystem
import NodeRuntime

extension SecretFile {
    /// Reads the secrets of the bus. It changes nothing in the data directory.
    ///
    /// - Throws: Also when the file is not private, and when the node's cluster may have members
    ///   that get other secrets from the same file.
    static func keyRing(
        in file: String, dataDirectory: String, warn: (String) -> Void
    ) throws(SecretError) -> KeyRing {
        let bytes = try bytes(of: file)
        let cause = FormerSecrets.difference(in: bytes)
        let level = cause == nil ? nil : DataDirectory.featureLevel(at: dataDirectory)
        if let cause, let level, level < .eighth {
            throw SecretError(FormerSecrets.refusal(of: file, cause: cause))
        }
        let text = try text(of: bytes, in: file)
        let ring: KeyRing
        do { ring = try KeyRing(secretFile: text) } catch { throw SecretError("\(file): \(error)") }
        if let cause, level == nil { warn(FormerSecrets.warning(of: file, cause: cause)) }
        return ring
    }
}
