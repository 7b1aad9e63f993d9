// What the node that runs an export has found at its target. A blocker travels as its text.

import KeyImport
package import WireCodec

extension ExportSurvey: WireCodable {
    /// Of the targets, and of the blockers. More would not fit into an answer.
    private static let listLimit = 256

    package func encode(into writer: inout WireWriter) {
        for texts in [targets, blockers.map(\.ofExport.description)] {
            writer.list(Array(texts.prefix(Self.listLimit))) { $0.shortText($1) }
        }
        writer.amount(targetKeyCount)
        writer.amount(targetLibraryCount)
        writer.amount(deletedKeyCount)
        writer.amount(replacedKeyCount)
        writer.amount(keptKeyCount)
        writer.bool(isEstimate)
        writer.optionalShortText(memoryWarning)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        for _ in 0..<(try reader.count("targets", limit: Self.listLimit)) {
            targets.append(try reader.shortText("target"))
        }
        for _ in 0..<(try reader.count("blockers", limit: Self.listLimit)) {
            blockers.append(.targetUnusable(try reader.shortText("blocker")))
        }
        targetKeyCount = try reader.amount("target keys")
        targetLibraryCount = try reader.amount("target libraries")
        deletedKeyCount = try reader.amount("deleted keys")
        replacedKeyCount = try reader.amount("replaced keys")
        keptKeyCount = try reader.amount("kept keys")
        isEstimate = try reader.bool("is estimate")
        memoryWarning = try reader.optionalShortText("memory warning")
    }
}
