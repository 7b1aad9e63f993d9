/// A change of the function libraries of a source: a record of its snapshot, or a `FUNCTION`
/// command in its stream.
package enum LibraryCommand: Hashable, Sendable {
    /// The libraries with this code replace those of the same name.
    case load([[UInt8]], deletingOthers: Bool)
    case delete(String)

    /// The memory that it takes, roughly.
    var byteCount: Int {
        switch self {
        case .load(let codes, _): codes.reduce(64) { $0 + $1.count + 64 }
        case .delete(let name): name.utf8.count + 64
        }
    }
}
