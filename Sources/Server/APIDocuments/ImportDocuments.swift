extension UploadDocument {
    /// Bytes in the body of one request.
    public static let pieceByteLimit = 2 << 20
}

extension ImportDocument: OperationDetails {
    package var picture: [String] {
        var lines = percent.map { [Self.bar($0)] } ?? []
        lines.append(
            "\(keys_copied) keys" + (keys_per_second.map { ", \($0) keys/s" } ?? "")
                + (keys_behind.map { ", \($0) behind the source" } ?? ""))
        return lines + (left_out ?? []).map { "skipped: \($0)" }
    }
}
