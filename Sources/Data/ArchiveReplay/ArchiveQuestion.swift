// The questions of nodes about the archive, and their answers. On the bus each is one byte for the
// case, and then its values.

package import EmberCluster
package import KeyArchive
package import WireCodec

/// A question to one node about the archive.
package enum ArchiveQuestion: Hashable, Sendable {
    /// The segments that a primary has written.
    case run
    /// Defer no segment for a while, because a request waits for the archive.
    case catchUp
    /// Read this object.
    case probe(String)
    /// Hold writes back for a restore point.
    case pause(UInt64)
    /// Write the mark of that point, and go on.
    case mark(UInt64)
    /// Count what the restore would change in the primary's slots.
    case preview(RestoreRequest)
    /// To the leader: this object could not be read, so have the scrubber look at it.
    case suspect(String)
    /// To the leader: has the scrubber found anything that no manifest says yet?
    case damage
    /// To the leader: the location was unavailable, so have the scrubber check it soon.
    case outage
    /// Name some of these keys that the primary has. It needs no archive.
    case find([SampleKey])

    /// A dry run answers with its counts so far after this time.
    package static let previewTime = Duration.seconds(10)

    /// How long another node may take.
    package var timeout: Duration {
        switch self {
        case .catchUp, .pause, .mark, .suspect, .damage, .outage: .milliseconds(400)
        // The manifest lists the new segments of a primary only if this answer arrives in time.
        case .run: .seconds(1)
        case .find: .seconds(3)
        case .probe: .seconds(10)
        case .preview: Self.previewTime + .seconds(5)
        }
    }
}

/// The answer to an ``ArchiveQuestion``.
package enum ArchiveAnswer: Hashable, Sendable {
    /// The trouble is a clause that says why there are no newer segments.
    case run(StreamRun?, trouble: String?)
    case done
    case cut(StreamCut)
    /// All keys of these slots are counted. `replaced` has examples of the keys that the restore
    /// would replace, within the limits of ``KeyJobResult/samples``.
    case counts(SlotSet, ArchiveCounts, replaced: [[UInt8]] = [])
    case failed(ClusterError)
    /// The last manifest, with the scrubber's later verdicts.
    case catalog(Catalog)
}

extension ArchiveQuestion: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .run: writer.uint8(0)
        case .probe(let name):
            writer.uint8(1)
            writer.text(name)
        case .pause(let token):
            writer.uint8(2)
            writer.uint64(token)
        case .mark(let token):
            writer.uint8(3)
            writer.uint64(token)
        case .preview(let request): writer.kind(4, request)
        case .suspect(let name):
            writer.uint8(5)
            writer.text(name)
        case .catchUp: writer.uint8(6)
        case .damage: writer.uint8(7)
        case .outage: writer.uint8(8)
        case .find(let keys):
            writer.uint8(9)
            writer.list(keys)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("question") {
        case 0: self = .run
        case 1: self = .probe(try reader.text("name", limit: 256))
        case 2: self = .pause(try reader.uint64("token"))
        case 3: self = .mark(try reader.uint64("token"))
        case 4: self = .preview(try reader.value())
        case 5: self = .suspect(try reader.text("name", limit: 512))
        case 6: self = .catchUp
        case 7: self = .damage
        case 8: self = .outage
        case 9: self = .find(try reader.list("keys", limit: SampleKey.countLimit))
        case let kind: throw reader.error("question", .unknownKind(UInt64(kind)))
        }
    }
}

extension ArchiveAnswer: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .run(let run, let trouble):
            writer.uint8(0)
            writer.optional(run)
            writer.optionalText(trouble)
        case .done: writer.uint8(1)
        case .cut(let cut): writer.kind(2, cut)
        case .counts(let slots, let counts, let replaced):
            writer.uint8(3)
            writer.value(slots)
            writer.value(counts)
            writer.tagged(1, replaced.isEmpty ? nil : KeyExamples(names: replaced))
        case .failed(let error): writer.kind(4, error)
        case .catalog(let catalog): writer.kind(5, catalog)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("answer") {
        case 0:
            self = .run(
                try reader.optional("run"),
                trouble: try reader.optionalText("trouble", limit: 1 << 16))
        case 1: self = .done
        case 2: self = .cut(try reader.value())
        case 3:
            let slots: SlotSet = try reader.value()
            let counts: ArchiveCounts = try reader.value()
            let examples: KeyExamples? = try reader.tagged(1, "replaced keys")
            self = .counts(slots, counts, replaced: examples?.names ?? [])
        case 4: self = .failed(try reader.value())
        case 5: self = .catalog(try reader.value())
        case let kind: throw reader.error("answer", .unknownKind(UInt64(kind)))
        }
    }
}

/// The names in ``ArchiveAnswer/counts(_:_:replaced:)``; at least one.
private struct KeyExamples {
    var names: [[UInt8]] = []
}

extension KeyExamples: WireCodable {
    func encode(into writer: inout WireWriter) { writer.list(names) { $0.counted($1) } }

    init(from reader: inout WireReader) throws(WireError) {
        self.init()
        for _ in 0..<(try reader.count("examples", limit: KeyJobResult.sampleLimit)) {
            names.append(try reader.counted("example", limit: KeyJobResult.sampleByteLimit + 1))
        }
        guard !names.isEmpty else { throw reader.error("examples", .malformed("none is named")) }
    }
}
