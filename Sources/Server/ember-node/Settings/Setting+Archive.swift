// The settings of the archive (see "The archive" in KeyArchive/DESIGN.md). Credentials are no
// settings: they come from the variables and files of AWS.

import ArchiveReplay
import ClusterService
import HostSystem
import KeyArchive
import ObjectStorage
import RESPAdapter

/// Where this node keeps backups and segments.
struct ArchiveConfiguration {
    /// Empty for a node without an archive. A valid one has no credentials, so it may be shown.
    var url = ""
    var options = LocationOptions()
    var settings = ArchiveSettings()
    /// Made from ``url`` and ``options`` at the start, without a request.
    var location: ArchiveLocation?

    var keys: ArchiveKeys? { (location?.codec as? ObjectCodec)?.keys }

    /// Nil without a location.
    func open(stream: any PrimaryStream, dataDirectory: String) -> NodeArchive? {
        var settings = settings
        settings.reader.freeByteCount = {
            let free = FreeMemory.byteCount()
            return free == 0 ? 0 : free + AllocatorUsage.reusableByteCount
        }
        settings.reader.disk = ScratchDirectory(dataDirectory)
        // Listing a directory costs nothing. And a wrong mount on one primary can swallow segments
        // without any node seeing an outage.
        if location?.store is DirectoryStore { settings.scrubIntervalMin = .seconds(30) }
        return location.map {
            NodeArchive(
                at: $0, url: url, stream: stream, settings: settings,
                executor: BackgroundExecutor(name: "archive", threadCount: 2))
        }
    }
}

extension Setting {
    static var archive: [Setting] {
        [
            Setting(
                "archive-url", \.archive.url, .path("URL"), default: "none: no archive",
                help: """
                    where to store backups and the writes for point-in-time restores: \
                    s3://BUCKET/PREFIX, or file:///DIRECTORY for an existing shared directory; \
                    must be the same on all nodes
                    """),
            Setting(
                "archive-endpoint", \.archive.options.endpoint, .optional(.path("URL")),
                default: "the endpoint in the AWS variables or profile, otherwise Amazon S3",
                help: "S3 endpoint, as https://HOST:PORT; proxies are not used"),
            Setting(
                "archive-region", \.archive.options.region, .optional(.path("REGION")),
                default:
                    "AWS_REGION if set, otherwise the AWS profile's region, otherwise us-east-1",
                help: "region of the S3 bucket"),
            Setting(
                "archive-addressing", \.archive.options.addressing,
                .optional(.cases(refusal: "is not 'auto', 'path' or 'host'")),
                default: "the AWS profile's addressing_style, otherwise auto",
                help: """
                    S3 addressing style; auto uses virtual-hosted style for AWS and path style \
                    for other servers
                    """),
            Setting(
                "archive-ca-file", \.archive.options.caFile, .optional(.path("FILE")),
                default: "AWS_CA_BUNDLE or the AWS profile's ca_bundle, otherwise the system CAs",
                help: "CA certificates (PEM) for verifying the S3 endpoint"),
            Setting(
                "archive-sse", \.archive.options.serverSideEncryption,
                .optional(.cases(refusal: "is neither AES256 nor aws:kms")),
                default: "the bucket's default",
                help: "the server-side encryption to request, if the bucket's policy requires it"),
            Setting(
                "archive-sse-kms-key-id", \.archive.options.kmsKeyID, .optional(.path("KEY")),
                default: "the S3 server's default key",
                help: "ID or ARN of the KMS key; requires --archive-sse aws:kms"),
            Setting(
                "archive-key-file", \.archive.options.keyFile, .optional(.path("FILE")),
                default: "none: objects are not encrypted",
                help: """
                    file of archive encryption keys (64 hexadecimal digits), one per line; the \
                    first key is used to encrypt, and any key can decrypt; a line 'none' allows \
                    unencrypted objects; reloaded without a restart
                    """),
            Setting(
                "restore-memory", \.archive.settings.reader.scratchByteLimit,
                .bytes(1 << 20...1 << 40),
                help: """
                    memory that a restore may use in addition to --max-memory; if a single slot or \
                    database needs more, the restore also uses the machine's free memory
                    """),
        ]
    }
}
