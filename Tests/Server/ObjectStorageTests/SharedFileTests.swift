import EmberCluster
import KeyArchive
import TestKit
import Testing

@testable import ObjectStorage

@Suite struct AWSSharedFileTests {
    @Test func `every way to save credentials gives the keys or the cause`() throws {
        let folder = try TemporaryDirectory()
        let environment = AWSEnvironment([
            "AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": folder("credentials"),
        ])
        let lines = ["[default]", "aws_access_key_id = key", "", "aws_secret_access_key=secret"]
        var random = SplitMix64(seed: 1)
        for _ in 0..<30 {
            try folder.write(SavedText.utf8(lines, using: &random), to: "credentials")
            let profile = try environment.profile()
            #expect(profile["aws_access_key_id"] == "key")
            #expect(profile["aws_secret_access_key"] == "secret")

            try folder.write(SavedText.notUTF8(lines, using: &random), to: "credentials")
            let error = #expect(throws: ArchiveError.self) { try environment.profile() }
            #expect(error.map { "\($0)" }?.contains("save it as UTF-8") == true)
        }
    }

    /// Tools for single sign-on write a profile for each role in each account.
    @Test func `a file may have thousands of profiles`() throws {
        let folder = try TemporaryDirectory()
        let profiles = (1...3_000).map { "[profile p\($0)]\nregion = r\($0)\noutput = json\n" }
        try folder.write(Array(profiles.joined().utf8), to: "config")
        let environment = AWSEnvironment([
            "AWS_CONFIG_FILE": folder("config"), "AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
            "AWS_PROFILE": "p3000",
        ])
        #expect(try environment.profile()["region"] == "r3000")
    }

    @Test func `a named file that is out of reach is no empty file`() throws {
        let folder = try TemporaryDirectory()
        try folder.write([], to: "file")
        let environment = AWSEnvironment(["AWS_CONFIG_FILE": folder("file/config")])
        let error = #expect(throws: ArchiveError.self) { try environment.profile() }
        #expect(error.map { "\($0)" }?.contains("Not a directory") == true)
    }
}
