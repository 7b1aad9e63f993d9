import Glibc
import KeyArchive

/// The server, bucket and prefix of an `s3://` URL.
struct BucketAddress: Sendable {
    let bucket: String
    /// Empty, or ends with `/`.
    let prefix: String
    let region: String
    let caFile: String?
    /// The URL of the bucket itself, without `/` at its end.
    let base: String
    private let hasOwnHost: Bool
    /// Kept to check the address against a profile that has changed.
    private let url: String
    private let options: LocationOptions

    /// Reads the AWS profile. A node also starts if it cannot, because the files may come later.
    /// Then ``confirm(with:)`` lets no request through that would go to the wrong server.
    ///
    /// - Throws: ``ArchiveError/refused(_:)``, with what to change.
    init(_ url: String, options: LocationOptions) throws(ArchiveError) {
        let profile = try? AWSEnvironment(options.environment).profile()
        try self.init(url, options: options, profile: profile ?? AWSProfile())
        if let caFile, access(caFile, R_OK) != 0 {
            throw .refused(
                "\(caFile): \(String(cString: strerror(errno))); specify a readable PEM file")
        }
    }

    /// Does no I/O. The options come before the settings of AWS.
    init(_ url: String, options: LocationOptions, profile: AWSProfile) throws(ArchiveError) {
        let words = url.dropFirst("s3://".count).split(separator: "/").map(String.init)
        guard let bucket = words.first, !url.hasPrefix("s3:///"),
            words.allSatisfy(ObjectName.isWord)
        else {
            throw .refused(
                """
                invalid S3 URL; use s3://BUCKET/PREFIX with only letters, digits, '-', '_' and \
                '.'; set the server with --archive-endpoint, and credentials with the AWS \
                environment variables
                """)
        }
        self.bucket = bucket
        prefix = words.dropFirst().map { $0 + "/" }.joined()
        self.url = url
        self.options = options
        let aws = AWSSettings(environment: AWSEnvironment(options.environment), profile: profile)
        region = try Self.checked(region: options.region ?? aws.region ?? "us-east-1")
        caFile = options.caFile ?? aws.caBundle
        let named = try Self.namedServer(options, aws)
        var server =
            if let named { named } else { try aws.storageAtAWS(in: region) }
        hasOwnHost = try Self.hasOwnHost(bucket, at: named, options, aws)
        if hasOwnHost { server.authority = "\(bucket).\(server.authority)" }
        base = hasOwnHost ? "\(server)" : "\(server)/\(bucket)"
    }

    /// The address is chosen once, but credentials are read again. Those of a profile that has
    /// come to name another server must not be used with this one.
    func confirm(with profile: Result<AWSProfile, ArchiveError>) throws(ArchiveError) {
        guard options.endpoint == nil else { return }
        if case .failure = profile {
            // A variable comes before the profile, so it needs none to name the server.
            let aws = AWSSettings(
                environment: AWSEnvironment(options.environment), profile: AWSProfile())
            if try aws.endpoint(of: "s3") != nil { return }
        }
        var pinned = options
        pinned.region = region
        let present = try BucketAddress(url, options: pinned, profile: profile.get())
        guard present.base == base else {
            throw .unavailable(
                "the AWS profile now leads to \(present.base); restart the node to use that server")
        }
    }

    /// Where a web identity is exchanged for keys. The CA of the options is that of a private
    /// server, so it does not apply to AWS.
    func tokenService(_ aws: AWSSettings) throws(ArchiveError) -> (url: ServerURL, caFile: String?)
    {
        if let named = try aws.endpoint(of: "sts") { return (named, caFile) }
        return (try aws.tokenServiceAtAWS(in: region), aws.caBundle)
    }

    /// - Parameter name: Of an object; nil for the bucket.
    func url(of name: String?, query: [String: String]) -> String {
        let path = name.map { "/\(prefix)\($0)" } ?? (hasOwnHost ? "/" : "")
        return base + path + (query.isEmpty ? "" : "?\(canonicalQuery(query))")
    }

    private static func checked(region: String) throws(ArchiveError) -> String {
        guard ObjectName.isWord(region), !region.contains("."), region.count < 64 else {
            throw .refused("invalid region '\(region)'; use a name such as eu-west-1")
        }
        return region
    }

    /// Nil for AWS itself. As in the AWS CLI, FIPS and dual-stack do not change a named server.
    private static func namedServer(
        _ options: LocationOptions, _ aws: AWSSettings
    ) throws(ArchiveError) -> ServerURL? {
        if let text = options.endpoint {
            guard let url = ServerURL(text) else {
                throw .refused("--archive-endpoint must be a URL such as https://HOST:PORT")
            }
            return url
        }
        guard let url = try aws.endpoint(of: "s3") else { return nil }
        if let acceleration = try aws.acceleration() {
            throw .refused("\(acceleration.name) cannot be combined with the endpoint \(url)")
        }
        return url
    }

    /// Whether the bucket stands in the host name.
    private static func hasOwnHost(
        _ bucket: String, at named: ServerURL?, _ options: LocationOptions, _ aws: AWSSettings
    ) throws(ArchiveError) -> Bool {
        // A wildcard certificate covers no name with more dots.
        let forbidden = named?.scheme == "http" ? "_" : "._"
        let fitsHost = bucket.allSatisfy { !forbidden.contains($0) && !$0.isUppercase }
        if named == nil, let acceleration = try aws.acceleration() {
            guard fitsHost, options.addressing != .path else {
                throw .refused(
                    """
                    \(acceleration.name) needs a bucket without dots in its name, and cannot be \
                    combined with --archive-addressing path
                    """)
            }
            return true
        }
        let style = if let given = options.addressing { given } else { try aws.addressing() }
        switch style {
        case .path: return false
        case .auto: return named == nil && fitsHost
        // The option is an order. The profile states a preference, as it does for the AWS CLI.
        case .host: return options.addressing != nil || fitsHost && named?.isNumeric != true
        }
    }
}
