import Foundation
import TestKit

@testable import NodeRuntime

extension FileDisk {
    /// The directory of this name in the temporary one, made when it is missing.
    convenience init(_ name: String, in directory: TemporaryDirectory) throws {
        mkdir(directory(name), 0o700)
        let descriptor = open(directory(name), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw CocoaError(.fileNoSuchFile) }
        self.init(descriptor: descriptor)
    }
}
