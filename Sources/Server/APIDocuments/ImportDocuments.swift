extension UploadDocument {
    /// Bytes in the body of one request.
    public static let pieceByteLimit = 2 << 20
}

/// What the progress of an import and that of an export have in common.
package protocol CopyDetails: OperationDetails {
    var keys_copied: Int { get }
    var percent: Double? { get }
    var keys_per_second: Int? { get }
    var keys_behind: Int? { get }
    var is_closed_to_writes: Bool? { get }
    var comparison: ValueComparisonDocument? { get }
}

extension CopyDetails {
    fileprivate var progressLines: [String] {
        var lines = percent.map { [Self.bar($0)] } ?? []
        lines.append(
            "\(keys_copied) keys" + (keys_per_second.map { ", \($0) keys/s" } ?? "")
                + (keys_behind.map { ", \($0) behind the source" } ?? ""))
        return lines
    }
}

extension ImportDocument: CopyDetails {
    package var picture: [String] { progressLines + (left_out ?? []).map { "skipped: \($0)" } }
}

extension ExportDocument: CopyDetails {
    package var picture: [String] { progressLines }
}
