import BusSecurity
import HostSystem

extension SecretFile {
    /// Reads the secrets of the bus.
    ///
    /// - Throws: Also when the file is not private; see ``isPrivate(mode:owner:)``.
    static func read(_ file: String) throws(SecretError) -> KeyRing {
        let text = try contents(of: file)
        do throws(SecretFileError) {
            return try KeyRing(secretFile: text)
        } catch {
            throw SecretError("\(file): \(error)")
        }
    }
}
