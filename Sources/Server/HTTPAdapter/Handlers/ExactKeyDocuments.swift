// The names of keys in the requests of restores and uploads.

import APIDocuments
import EmberCluster
import JSONCoding

extension RestoreRequestDocument {
    /// Nil without `keys`.
    func exactKeys() throws(Problem) -> ExactKeys? {
        let encoding = try keys_encoding?.choice(
            \SlotKeyDocument.Encoding.rawValue, at: "/keys_encoding")
        guard let keys else { return nil }
        var names: [[UInt8]] = []
        for (position, text) in keys.enumerated() {
            guard let name = encoding == .base64 ? Base64.bytes(text) : Array(text.utf8) else {
                throw Problem(fault: "must be base64", at: "/keys/\(position)")
            }
            names.append(name)
        }
        do throws(ClusterError) { return try ExactKeys(names) } catch { throw Problem(error) }
    }

    /// Sets `keys`, in Base64 if one of them is no text.
    mutating func show(_ selection: ExactKeys, mayReadKeys: Bool) {
        let names = selection.names
        let shown = mayReadKeys ? names.map { KeyPattern($0) } : [KeyPattern.redacted]
        let isText = shown.allSatisfy { $0.encoding == nil }
        keys = isText ? shown.compactMap(\.text) : names.map { Base64.string($0) }
        keys_encoding = isText ? nil : SlotKeyDocument.Encoding.base64.rawValue
    }
}

extension UploadDocument {
    func sampleKeys() throws(Problem) -> [SampleKey] {
        var samples: [SampleKey] = []
        for (position, sample) in (sample_keys ?? []).enumerated() {
            let location = "/upload/sample_keys/\(position)"
            guard let name = Base64.bytes(sample.key) else {
                throw Problem(fault: "must be base64", at: location + "/key")
            }
            let number = try sample.database?.limited(to: 0...1_023, at: location + "/database")
            samples.append(SampleKey(name, in: number.flatMap { Database($0) }))
        }
        let byteCount = samples.reduce(0) { $0 + $1.name.count }
        guard samples.count <= SampleKey.countLimit, byteCount <= SampleKey.byteLimit else {
            throw Problem(
                fault: """
                    must name at most \(SampleKey.countLimit) keys with at most \
                    \(SampleKey.byteLimit) bytes in total
                    """,
                at: "/upload/sample_keys")
        }
        return samples
    }
}
