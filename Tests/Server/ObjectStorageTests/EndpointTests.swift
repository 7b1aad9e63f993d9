import KeyArchive
import Testing

@testable import ObjectStorage

/// Tests the choice of servers. Nothing here opens a file or a connection.
@Suite struct EndpointTests {
    /// Variables, the lines of the default profile, and the expected URL or error.
    typealias Case = (variables: [String: String], lines: String, expected: String)

    private static let fips = ["AWS_USE_FIPS_ENDPOINT": "true"]
    private static let dualStack = ["AWS_USE_DUALSTACK_ENDPOINT": "TRUE"]
    private static let accelerate = "s3 =\n  use_accelerate_endpoint = true"
    private static let virtual = "s3 =\n  addressing_style = virtual"
    private static let services = """
        endpoint_url = http://profile
        services = own
        [services own]
        dynamodb =
          endpoint_url = http://other
        s3 =
          # endpoint_url = http://old
          endpoint_url = http://service
        """

    private static let buckets: [Case] = [
        ([:], "endpoint_url = http://profile/", "http://profile/b"),
        ([:], services, "http://service/b"),
        (["AWS_ENDPOINT_URL": "http://all"], services, "http://all/b"),
        (["AWS_ENDPOINT_URL_STS": "http://sts"], services, "http://service/b"),
        (
            ["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true", "AWS_ENDPOINT_URL_S3": "http://own"],
            services, "https://b.s3.us-east-1.amazonaws.com"
        ),
        (
            [:], "ignore_configured_endpoint_urls = true\n" + services,
            "https://b.s3.us-east-1.amazonaws.com"
        ),
        (fips, "", "https://b.s3-fips.us-east-1.amazonaws.com"),
        (fips, "endpoint_url = https://h", "https://h/b"),
        (
            ["AWS_USE_FIPS_ENDPOINT": "false"], "use_fips_endpoint = true",
            "https://b.s3.us-east-1.amazonaws.com"
        ),
        (
            dualStack, "use_fips_endpoint = true",
            "https://b.s3-fips.dualstack.us-east-1.amazonaws.com"
        ),
        (
            [:], "region = cn-north-1\ns3 =\n\tuse_dualstack_endpoint = true",
            "https://b.s3.dualstack.cn-north-1.amazonaws.com.cn"
        ),
        ([:], "region = eusc-de-east-1", "https://b.s3.eusc-de-east-1.amazonaws.eu"),
        ([:], accelerate, "https://b.s3-accelerate.amazonaws.com"),
        (dualStack, accelerate, "https://b.s3-accelerate.dualstack.amazonaws.com"),
        ([:], "s3 =\n addressing_style = path", "https://s3.us-east-1.amazonaws.com/b"),
        ([:], virtual + "\nendpoint_url = https://h:1", "https://b.h:1"),
        ([:], virtual + "\nendpoint_url = http://127.0.0.1:1", "http://127.0.0.1:1/b"),
        ([:], "  region = r\r\n  ; note\r\n  Endpoint_URL: http://h\r\n", "http://h/b"),
        ([:], "credential_process = a\n  --b\nendpoint_url = http://h", "http://h/b"),
        ([:], "[DEFAULT]\nendpoint_url = http://h", "http://h/b"),
        ([:], "services = a b\n[services  \"a b\"]\ns3=\n endpoint_url=http://h", "http://h/b"),
    ]

    private static let refusals: [Case] = [
        ([:], "endpoint_url = id:hidden@host", "endpoint_url in the AWS profile must be a URL"),
        ([:], "services = lost", "[services lost]"),
        ([:], "services = a\n[services a]\ns3 =\nendpoint_url = http://h", "must be indented"),
        ([:], "s3 =\n endpoint_url = http://h", "s3.endpoint_url in the AWS profile"),
        ([:], "s3 =\n addressing_style = host", "s3.addressing_style"),
        ([:], "\nhidden", "config, line 3"),
        (["AWS_USE_FIPS_ENDPOINT": "1"], "", "AWS_USE_FIPS_ENDPOINT must be true or false"),
        (fips, "region = cn-north-1", "AWS_USE_FIPS_ENDPOINT is not available"),
        (fips, accelerate, "cannot be combined with AWS_USE_FIPS_ENDPOINT"),
        (["AWS_ENDPOINT_URL": "http://h"], accelerate, "s3.use_accelerate_endpoint"),
        (["AWS_REGION": "cn-north-1"], accelerate, "s3.use_accelerate_endpoint"),
        ([:], "region = fips-us-east-1", "is not a region"),
    ]

    private static let tokenServices: [Case] = [
        ([:], "", "https://sts.us-east-1.amazonaws.com"),
        ([:], services, "http://profile"),
        ([:], services + "\nsts =\n endpoint_url = http://sts", "http://sts"),
        (["AWS_ENDPOINT_URL_STS": "http://own"], services, "http://own"),
        (fips, "", "https://sts-fips.us-east-1.amazonaws.com"),
        (fips, "region = us-gov-west-1", "https://sts.us-gov-west-1.amazonaws.com"),
        (dualStack, "", "https://sts.us-east-1.api.aws"),
        (fips, "use_dualstack_endpoint = true", "https://sts-fips.us-east-1.api.aws"),
    ]

    private static let metadataServices: [Case] = [
        ([:], "endpoint_url = http://h", "http://169.254.169.254"),
        ([:], "ec2_metadata_service_endpoint_mode = IPv6", "http://[fd00:ec2::254]"),
        (["AWS_IMDS_USE_IPV6": "true"], "", "http://[fd00:ec2::254]"),
        (
            ["AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE": "ipv4"],
            "ec2_metadata_service_endpoint_mode = IPv6", "http://169.254.169.254"
        ),
        (
            ["AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE": "IPv6"],
            "ec2_metadata_service_endpoint = http://h/", "http://h"
        ),
    ]

    private func settings(_ variables: [String: String], _ lines: String) throws -> AWSSettings {
        let profile = AWSProfile(
            "default", config: try AWSFile("[default]\n" + lines, at: "config"),
            credentials: try AWSFile("", at: "credentials"))
        return AWSSettings(environment: AWSEnvironment(variables), profile: try #require(profile))
    }

    private func address(
        _ variables: [String: String], _ lines: String, _ options: LocationOptions = .init()
    ) throws -> BucketAddress {
        var options = options
        options.environment = variables
        let profile = try settings(variables, lines).profile
        return try BucketAddress("s3://b", options: options, profile: profile)
    }

    @Test func `the bucket is where the AWS CLI finds it`() throws {
        for (variables, lines, expected) in Self.buckets {
            #expect(try address(variables, lines).base == expected, "\(variables) \(lines)")
        }
    }

    @Test func `a setting that cannot be obeyed is refused by name, without secrets`() {
        for (variables, lines, expected) in Self.refusals {
            let error = #expect(throws: ArchiveError.self) { try address(variables, lines) }
            let text = error?.description ?? ""
            #expect(text.contains(expected) && !text.contains("hidden"), "\(lines): \(text)")
        }
    }

    @Test func `a web identity goes to the token service of the settings`() throws {
        for (variables, lines, expected) in Self.tokenServices {
            let service = try address(variables, lines).tokenService(settings(variables, lines))
            #expect(service.url.description == expected)
        }
    }

    @Test func `the metadata service follows its endpoint, and then its mode`() throws {
        for (variables, lines, expected) in Self.metadataServices {
            #expect(try settings(variables, lines).metadataService()?.description == expected)
        }
        let wrong = try settings(["AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE": "6"], "")
        #expect(throws: ArchiveError.self) { try wrong.metadataService() }
    }

    @Test func `the options come before the settings of AWS`() throws {
        let lines = "ca_bundle = /profile\nendpoint_url = http://profile\n" + Self.virtual
        let options = LocationOptions(endpoint: "https://h", addressing: .auto, caFile: "/option")
        #expect(try address(Self.fips, lines, options).base == "https://h/b")
        #expect(try address([:], Self.accelerate, options).base == "https://h/b")
        #expect(try address([:], lines, options).caFile == "/option")
        #expect(try address(["AWS_CA_BUNDLE": "/variable"], lines).caFile == "/variable")
        #expect(try address([:], lines).caFile == "/profile")
    }

    @Test func `an address that was chosen without its profile is not used`() throws {
        let early = try address([:], "")
        let missing = Result<AWSProfile, ArchiveError>.failure(.unavailable("not found"))
        #expect(throws: ArchiveError.unavailable("not found")) { try early.confirm(with: missing) }
        let late = try settings([:], "endpoint_url = http://h").profile
        #expect(throws: ArchiveError.self) { try early.confirm(with: .success(late)) }
        try early.confirm(with: .success(settings([:], "region = eu-west-1").profile))
        try address([:], "", LocationOptions(endpoint: "http://h")).confirm(with: missing)
        try address(["AWS_ENDPOINT_URL": "http://h"], "").confirm(with: missing)
    }
}
