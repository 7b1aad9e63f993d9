// Chooses servers from the variables and the profile, as version 2 of the AWS CLI does. It does no
// I/O. See "AWS SDKs and Tools Reference Guide": "Service-specific endpoints", "Dual-stack and FIPS
// endpoints" and "IMDS credential provider".

import KeyArchive

/// The settings of AWS that decide where requests go. A variable comes before the profile.
///
/// Each function throws ``ArchiveError/refused(_:)`` with the name of a setting that it cannot
/// obey. To ignore such a setting would send data or credentials to the wrong server.
struct AWSSettings {
    /// A value, and where the user has set it.
    struct Setting {
        let name: String
        let value: String
    }

    /// The domains of a group of regions, which AWS calls a partition.
    private struct Partition {
        let regionPrefix: String
        let domain: String
        /// S3 does not use this domain. It has the label `dualstack` in its host names instead.
        let dualStackDomain: String

        init(_ regionPrefix: String, _ domain: String, _ dualStackDomain: String) {
            self.regionPrefix = regionPrefix
            self.domain = domain
            self.dualStackDomain = dualStackDomain
        }
    }

    private static let standardPartition = Partition("", "amazonaws.com", "api.aws")
    private static let otherPartitions = [
        Partition("cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"),
        Partition("eusc-", "amazonaws.eu", "api.amazonwebservices.eu"),
        Partition("us-gov-", "amazonaws.com", "api.aws"),
        Partition("us-iso-", "c2s.ic.gov", "api.aws.ic.gov"),
        Partition("us-isob-", "sc2s.sgov.gov", "api.aws.scloud"),
        Partition("us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"),
        Partition("eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"),
    ]

    let environment: AWSEnvironment
    let profile: AWSProfile

    var region: String? {
        environment["AWS_REGION"] ?? environment["AWS_DEFAULT_REGION"] ?? profile["region"]
    }

    var caBundle: String? { setting("ca_bundle")?.value }

    // MARK: S3

    /// The server that the user has named for `s3` or `sts`; nil for AWS itself.
    func endpoint(of service: String) throws(ArchiveError) -> ServerURL? {
        if try isTrue(setting("ignore_configured_endpoint_urls")) { return nil }
        let fromVariable =
            variable("AWS_ENDPOINT_URL_\(service.uppercased())") ?? variable("AWS_ENDPOINT_URL")
        if let fromVariable { return try url(fromVariable) }
        if let named = try inServices(service) ?? inProfile("endpoint_url") {
            return try url(named)
        }
        // Only a plugin of the AWS CLI reads these, so it is unknown where the CLI would go.
        let nested = service == "s3" ? ["s3", "s3api"] : [service]
        if let found = nested.compactMap({ inProfile("\($0).endpoint_url") }).first {
            throw .refused(
                "\(found.name) is not supported; set endpoint_url directly in the profile")
        }
        return nil
    }

    /// Whether the profile asks for the bucket in the host name or in the path.
    func addressing() throws(ArchiveError) -> LocationOptions.Addressing {
        guard let style = inProfile("s3.addressing_style") else { return .auto }
        switch style.value {
        case "auto": return .auto
        case "path": return .path
        case "virtual": return .host
        default: throw .refused("\(style.name) must be auto, path or virtual")
        }
    }

    /// The setting that turns on S3 Transfer Acceleration; nil if that is off.
    func acceleration() throws(ArchiveError) -> Setting? {
        try ifTrue(inProfile("s3.use_accelerate_endpoint"))
    }

    /// The S3 server of AWS, without the name of a bucket.
    func storageAtAWS(in region: String) throws(ArchiveError) -> ServerURL {
        let partition = try Self.partition(of: region)
        let fips = try fips(in: region)
        let forS3 = try ifTrue(inProfile("s3.use_dualstack_endpoint"))
        let stack = try isTrue(forS3 ?? setting("use_dualstack_endpoint")) ? ".dualstack" : ""
        guard let acceleration = try acceleration() else {
            let service = fips == nil ? "s3" : "s3-fips"
            return ServerURL(host: "\(service)\(stack).\(region).\(partition.domain)")
        }
        if let fips { throw .refused("\(acceleration.name) cannot be combined with \(fips.name)") }
        guard partition.regionPrefix.isEmpty else {
            throw .refused("\(acceleration.name) is not available in the region \(region)")
        }
        return ServerURL(host: "s3-accelerate\(stack).\(partition.domain)")
    }

    // MARK: Credentials

    /// The STS server of AWS, where a web identity is exchanged for keys.
    func tokenServiceAtAWS(in region: String) throws(ArchiveError) -> ServerURL {
        let partition = try Self.partition(of: region)
        let isFIPS = try fips(in: region) != nil
        if try isTrue(setting("use_dualstack_endpoint")) {
            let service = isFIPS ? "sts-fips" : "sts"
            return ServerURL(host: "\(service).\(region).\(partition.dualStackDomain)")
        }
        // In GovCloud, the ordinary endpoint is the one for FIPS.
        let service = isFIPS && partition.regionPrefix != "us-gov-" ? "sts-fips" : "sts"
        return ServerURL(host: "\(service).\(region).\(partition.domain)")
    }

    /// The instance metadata service; nil if it must not be asked.
    func metadataService() throws(ArchiveError) -> ServerURL? {
        if try isTrue(variable("AWS_EC2_METADATA_DISABLED")) { return nil }
        if let named = setting("ec2_metadata_service_endpoint") { return try url(named) }
        let isIPv6: Bool
        if let mode = setting("ec2_metadata_service_endpoint_mode") {
            isIPv6 = mode.value.lowercased() == "ipv6"
            guard isIPv6 || mode.value.lowercased() == "ipv4" else {
                throw .refused("\(mode.name) must be IPv4 or IPv6")
            }
        } else {
            isIPv6 = try isTrue(setting("imds_use_ipv6"))
        }
        return ServerURL(scheme: "http", host: isIPv6 ? "[fd00:ec2::254]" : "169.254.169.254")
    }

    // MARK: Single settings

    private static func partition(of region: String) throws(ArchiveError) -> Partition {
        // Older tools of AWS took such names for a choice of endpoint.
        guard !region.contains("fips"), !region.hasSuffix("-global") else {
            throw .refused(
                """
                '\(region)' is not a region; use a name such as us-east-1, and for FIPS set \
                AWS_USE_FIPS_ENDPOINT=true
                """)
        }
        return otherPartitions.first { region.hasPrefix($0.regionPrefix) } ?? standardPartition
    }

    /// The setting that asks for FIPS endpoints; nil if there is none.
    private func fips(in region: String) throws(ArchiveError) -> Setting? {
        guard let fips = try ifTrue(setting("use_fips_endpoint")) else { return nil }
        guard !region.hasPrefix("cn-") else {
            throw .refused("\(fips.name) is not available in the region \(region)")
        }
        return fips
    }

    /// A setting of the profile whose variable has the same name in capitals, after `AWS_`.
    private func setting(_ key: String) -> Setting? {
        variable("AWS_\(key.uppercased())") ?? inProfile(key)
    }

    private func variable(_ name: String) -> Setting? {
        environment[name].map { Setting(name: name, value: $0) }
    }

    private func inProfile(_ key: String) -> Setting? {
        profile[key].map { Setting(name: "\(key) in the AWS profile", value: $0) }
    }

    private func inServices(_ service: String) throws(ArchiveError) -> Setting? {
        guard let title = profile["services"] else { return nil }
        guard let section = profile.services, !section.isEmpty else {
            throw .refused(
                "the AWS profile needs the section [services \(title)], which is missing or empty")
        }
        let name = "endpoint_url in the AWS section [services \(title)]"
        // The AWS CLI does not read it there, but the user surely expects it to count.
        guard section["endpoint_url"] == nil else {
            throw .refused("\(name) must be indented below a line such as 's3 ='")
        }
        guard let value = section["\(service).endpoint_url"], !value.isEmpty else { return nil }
        return Setting(name: name, value: value)
    }

    private func url(_ setting: Setting) throws(ArchiveError) -> ServerURL {
        // The value is not repeated, because it may have a password.
        guard let url = ServerURL(setting.value) else {
            throw .refused(
                """
                \(setting.name) must be a URL such as https://HOST:PORT, without quotes or a \
                comment
                """)
        }
        return url
    }

    private func isTrue(_ setting: Setting?) throws(ArchiveError) -> Bool {
        try ifTrue(setting) != nil
    }

    private func ifTrue(_ setting: Setting?) throws(ArchiveError) -> Setting? {
        guard let setting, setting.value.lowercased() != "false" else { return nil }
        guard setting.value.lowercased() == "true" else {
            throw .refused("\(setting.name) must be true or false")
        }
        return setting
    }
}
