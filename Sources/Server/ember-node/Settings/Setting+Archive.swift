// The settings of the archive (DESIGN D28). Credentials are no settings: they come from the
// variables and files of AWS.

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
                help: "where backups and writes are archived, the same for all nodes: "
                    + "s3://BUCKET/PREFIX, or file:///DIRECTORY, which exists and is shared"),
            Setting(
                "archive-endpoint", \.archive.options.endpoint, .optional(.path("URL")),
                default: "AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or AWS",
                help: "the server of the bucket, as https://HOST:PORT; no proxy is used"),
            Setting(
                "archive-region", \.archive.options.region, .optional(.path("REGION")),
                default: "AWS_REGION, that of the profile, or us-east-1",
                help: "the region of the bucket"),
            Setting(
                "archive-addressing", \.archive.options.addressing,
                .optional(.cases(refusal: "is not auto, path or host")), default: "auto",
                help: "where a request names the bucket; auto: in the host name at AWS, and in "
                    + "the path elsewhere"),
            Setting(
                "archive-ca-file", \.archive.options.caFile, .optional(.path("FILE")),
                default: "AWS_CA_BUNDLE, or the system's",
                help: "authorities that certify the server of the bucket, in PEM"),
            Setting(
                "archive-sse", \.archive.options.serverSideEncryption,
                .optional(.cases(refusal: "is neither AES256 nor aws:kms")),
                default: "that of the bucket",
                help: "the server-side encryption to request, if the bucket's policy requires it"),
            Setting(
                "archive-sse-kms-key-id", \.archive.options.kmsKeyID, .optional(.path("KEY")),
                default: "the key that the server manages",
                help: "the id or ARN of the KMS key, with archive-sse aws:kms"),
            Setting(
                "archive-key-file", \.archive.options.keyFile, .optional(.path("FILE")),
                default: "none: objects are not encrypted",
                help: "keys of 64 hexadecimal digits, one a line: the first encrypts, each "
                    + "decrypts; a line 'none' accepts objects in clear; changes need no restart"),
            Setting(
                "restore-memory", \.archive.settings.reader.scratchByteLimit,
                .bytes(1 << 20...1 << 40),
                help: "memory for the keys that a restore replays at a time, beside max-memory; "
                    + "a larger slot or database also uses free memory"),
        ]
    }
}
