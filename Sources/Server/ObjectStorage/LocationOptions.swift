import HostSystem
package import KeyArchive

/// How a location is reached, beside its URL.
package struct LocationOptions: Sendable {
    /// Where the name of the bucket stands in a request.
    package enum Addressing: String, CaseIterable, Sendable {
        /// In the host name at AWS, and in the path with any other endpoint.
        case auto
        case path
        case host
    }

    /// How the server encrypts the objects that it stores. The raw values are those of the header
    /// `x-amz-server-side-encryption`.
    package enum ServerSideEncryption: String, CaseIterable, Sendable {
        case managed = "AES256"
        case kms = "aws:kms"
    }

    /// Requests use no proxy. These variables are read only to say so when a connection fails.
    static let proxyVariables = [
        "https_proxy", "HTTPS_PROXY", "http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY",
    ]

    /// The URL of the S3 server; nil for the settings of AWS, and then for AWS itself.
    package var endpoint: String?
    /// Nil for the variables and files of AWS, and then for `us-east-1`.
    package var region: String?
    /// Nil for the AWS profile, and then for `auto`.
    package var addressing: Addressing?
    /// A PEM file with the authorities of the server; nil for the CA bundle in the settings of
    /// AWS, and then for those of the system.
    package var caFile: String?
    /// The file of ``ArchiveKeys``; nil if objects are not encrypted.
    package var keyFile: String?
    /// Nil for the default of the bucket.
    package var serverSideEncryption: ServerSideEncryption?
    /// The id or ARN of the key for ``ServerSideEncryption/kms``; nil for the server's own key.
    package var kmsKeyID: String?
    /// The variables of the process, of which only some count: see ``reads(variable:)``.
    package var environment: [String: String] = [:]

    package init(
        endpoint: String? = nil, region: String? = nil, addressing: Addressing? = nil,
        caFile: String? = nil, keyFile: String? = nil
    ) {
        self.endpoint = endpoint
        self.region = region
        self.addressing = addressing
        self.caFile = caFile
        self.keyFile = keyFile
    }

    /// Whether ``environment`` needs this variable.
    package static func reads(variable name: String) -> Bool {
        name.hasPrefix("AWS_") || name == "HOME" || proxyVariables.contains(name)
    }

    /// The headers of a request that begins an object. S3 refuses them on reads and on parts.
    ///
    /// - Throws: ``ArchiveError/refused(_:)``, with what to change.
    func encryptionHeaders() throws(ArchiveError) -> [String: String] {
        var headers: [String: String] = [:]
        headers["x-amz-server-side-encryption"] = serverSideEncryption?.rawValue
        guard let kmsKeyID else { return headers }
        guard serverSideEncryption == .kms else {
            throw .refused("--archive-sse-kms-key-id requires --archive-sse aws:kms")
        }
        guard !kmsKeyID.isEmpty, kmsKeyID.utf8.allSatisfy({ (0x21..<0x7F).contains($0) }) else {
            throw .refused("--archive-sse-kms-key-id must be a key ID or ARN")
        }
        headers["x-amz-server-side-encryption-aws-kms-key-id"] = kmsKeyID
        return headers
    }
}

extension ArchiveLocation {
    /// Checks the URL and the options, and reads the key file. It does not reach the location.
    ///
    /// - Parameter url: `file:///dir`, an absolute path, or `s3://bucket/prefix`.
    /// - Throws: ``ArchiveError/refused(_:)``, with what to change.
    package init(url: String, options: LocationOptions) throws(ArchiveError) {
        let keys: ArchiveKeys?
        do throws(SecretError) { keys = try options.keyFile.map(ArchiveKeys.init) } catch {
            throw .refused("\(error)")
        }
        self.init(try Self.store(at: url, options: options), codec: ObjectCodec(keys: keys))
    }

    private static func store(
        at url: String, options: LocationOptions
    ) throws(ArchiveError) -> any ObjectStore {
        if url.hasPrefix("s3://") { return try S3Store(url: url, options: options) }
        let path = url.hasPrefix("file://") ? String(url.dropFirst("file://".count)) : url
        guard path.hasPrefix("/") else {
            // The text is not repeated, because it may have a password.
            throw .refused("invalid archive URL; use s3://BUCKET/PREFIX or file:///DIRECTORY")
        }
        guard try options.encryptionHeaders().isEmpty else {
            throw .refused(
                """
                --archive-sse requires an S3 bucket; to encrypt a directory, use \
                --archive-key-file
                """)
        }
        return DirectoryStore(path: path)
    }
}
