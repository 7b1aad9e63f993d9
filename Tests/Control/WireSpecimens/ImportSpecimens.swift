import EmberCluster

extension Draw {
    mutating func importStep() -> ImportStep {
        switch int(0...2) {
        case 0: .advance("copying")
        case 1: .end(.succeeded, at: time())
        default: .move(to: node(), Boot(rawValue: counter()))
        }
    }

    mutating func importAccess() -> ImportAccess {
        ImportAccess(
            of: jobID(), username: bool() ? "user" : nil, password: bool() ? "secret" : nil,
            nodes: list(0...2) { $0.importRequest().source }, history: bool() ? "history" : nil)
    }

    mutating func importRequest() -> ImportRequest {
        let port = UInt16.random(in: .min ... .max, using: &generator)
        let origin = ImportUpload.Origin(
            cluster: clusterID(), time: Int64(int(0...1 << 41)), completeSlots: slots())
        let upload = ImportUpload(
            name: text(), byteCount: int(1...1 << 40), keyCount: int(0...1 << 30), slots: slots(),
            keepsExisting: bool(), origin: bool() ? origin : nil)
        let files: ImportRequest.Source = bool() ? .file(text()) : .upload(upload)
        return ImportRequest(
            from: bool() ? .server(host: text(), port: port) : files, by: node(),
            boot: boot(), merges: bool(), isPartial: bool(), usesTLS: bool())
    }
}
