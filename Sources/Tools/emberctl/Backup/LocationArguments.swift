import ArgumentParser
import Glibc
import KeyArchive
import ObjectStorage

/// The key file of a backup. `--key-file` is taken by the client's certificate.
struct KeyFileOption: ParsableArguments {
    /// Each part is flushed. Lower: more flushes. Higher: more memory for each shard.
    private static let partByteCount = 2 << 20

    @Option(
        help: ArgumentHelp(
            """
            (beta) The file with the backup encryption keys, in the same format as on a node. \
            [EMBER_ARCHIVE_KEY_FILE]
            """,
            valueName: "file"), completion: .file())
    var archiveKeyFile: String?

    var path: String? { archiveKeyFile ?? Environment.variable("EMBER_ARCHIVE_KEY_FILE") }

    /// The directory of one backup.
    func location(of directory: String) throws -> ArchiveLocation {
        try Directory.requireLocal(
            directory,
            hint: """
                specify a path on this machine; to keep backups in a bucket, start the nodes with \
                --archive-url
                """)
        var sizes = ObjectSizes()
        sizes.partByteCount = Self.partByteCount
        do {
            let codec = ObjectCodec(keys: try path.map { try ArchiveKeys(file: $0) })
            return ArchiveLocation(DirectoryStore(path: directory), codec: codec, sizes: sizes)
        } catch {
            throw CommandError("\(error)", status: .usage)
        }
    }
}

/// The location of an archive, with the options and variables of a node.
struct LocationArguments: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            The location of the archive that contains the backup: s3://BUCKET/PREFIX or \
            file:///DIRECTORY. [EMBER_ARCHIVE_URL]
            """,
            valueName: "url"))
    var archiveUrl: String?

    @Option(help: ArgumentHelp("The S3 server. [EMBER_ARCHIVE_ENDPOINT]", valueName: "url"))
    var archiveEndpoint: String?

    @Option(help: ArgumentHelp("The S3 region. [EMBER_ARCHIVE_REGION]", valueName: "name"))
    var archiveRegion: String?

    @Option(
        help: ArgumentHelp(
            "The S3 addressing style: auto, path or host. [EMBER_ARCHIVE_ADDRESSING]",
            valueName: "style"),
        completion: .list(LocationOptions.Addressing.allCases.map(\.rawValue)))
    var archiveAddressing: String?

    @Option(
        help: ArgumentHelp(
            "The CA certificate of the S3 server. [EMBER_ARCHIVE_CA_FILE]", valueName: "file"),
        completion: .file())
    var archiveCaFile: String?

    @OptionGroup var keys: KeyFileOption

    func location() throws -> ArchiveLocation {
        func value(_ option: String?, _ name: String) -> String? {
            option ?? Environment.variable("EMBER_ARCHIVE_\(name)")
        }
        guard let url = value(archiveUrl, "URL") else {
            throw CommandError(
                "the archive location is required to read a backup by ID",
                hint: "add --archive-url; 'emberctl archive status' shows the location",
                status: .usage)
        }
        var options = LocationOptions(
            endpoint: value(archiveEndpoint, "ENDPOINT"), region: value(archiveRegion, "REGION"),
            caFile: value(archiveCaFile, "CA_FILE"), keyFile: keys.path)
        options.environment = Environment.all
        if let style = value(archiveAddressing, "ADDRESSING") {
            options.addressing = LocationOptions.Addressing(rawValue: style)
            guard options.addressing != nil else {
                throw CommandError(
                    "--archive-addressing must be auto, path or host", status: .usage)
            }
        }
        do { return try ArchiveLocation(url: url, options: options) } catch {
            throw CommandError("\(error)", status: .usage)
        }
    }
}

extension Environment {
    fileprivate static var all: [String: String] {
        let entries = sequence(first: environ) { $0 + 1 }.lazy.map(\.pointee).prefix { $0 != nil }
        return entries.compactMap { $0.map { String(cString: $0) } }.reduce(into: [:]) {
            all, entry in
            let name = entry.prefix { $0 != "=" }
            all[String(name)] = String(entry.dropFirst(name.count + 1))
        }
    }
}
