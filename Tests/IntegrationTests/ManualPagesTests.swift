// The README, the API guide and the manual do what they show. `ManualPage` has the rules.
//
// Pages mostly wait, so they are split into suites that `deploy/test` runs side by side.
// `EMBER_PAGES=backup,openapi/README deploy/test --filter ManualPages` runs only these pages.
// `EMBER_TOOL=curl` or `EMBER_TOOL=emberctl` runs only the alternatives for that tool.

import Foundation
import TestKit
import Testing

@Suite(.defaultTimings) struct TourDefaultTimingsTests {
    @Test func `the tour of the README works, and prints what it shows`() async throws {
        try await expectPageHolds(Manual.tour)
    }
}

@Suite(.serialized) struct ManualPages1Tests {
    @Test(arguments: try pages(inPart: 1))
    func `the commands of a page work, and print what it shows`(path: String) async throws {
        try await expectPageHolds(path)
    }
}

@Suite(.serialized) struct ManualPages2Tests {
    @Test(arguments: try pages(inPart: 2))
    func `the commands of a page work, and print what it shows`(path: String) async throws {
        try await expectPageHolds(path)
    }
}

@Suite(.serialized) struct ManualPages3Tests {
    @Test(arguments: try pages(inPart: 3))
    func `the commands of a page work, and print what it shows`(path: String) async throws {
        try await expectPageHolds(path)
    }
}

private func pages(inPart number: Int) throws -> [String] {
    let all = try Manual.pages().filter { try $0 != Manual.tour && Manual.read($0).runner == nil }
    let chosen = try ProcessInfo.processInfo.environment["EMBER_PAGES"]?
        .components(separatedBy: ",").map { name -> String in
            let path = name.hasPrefix("openapi/") ? "\(name).md" : "deploy/docs/\(name).md"
            guard all.contains(path) else { throw TestFailure("these tests do not run \(path)") }
            return path
        }
    return (chosen ?? all).part(number, of: 3)
}

private func expectPageHolds(_ path: String) async throws {
    let page = try Manual.read(path)
    #expect(page.faults == [])
    for tool in try page.runs(limitedTo: chosenTool()) {
        try await expectRunHolds(page.variant(for: tool), name: "\(path) (\(tool.rawValue))")
    }
}

private func chosenTool() throws -> ManualPage.Tool? {
    guard let name = ProcessInfo.processInfo.environment["EMBER_TOOL"] else { return nil }
    guard let tool = ManualPage.Tool(rawValue: name) else {
        throw TestFailure("EMBER_TOOL must be emberctl or curl, not '\(name)'")
    }
    return tool
}

private func expectRunHolds(_ page: ManualPage, name: String) async throws {
    let head = try Repository.text(of: "Tests/IntegrationTests/Fixtures/manual.sh")
    // Readers of the manual are not root, so a node must not need root's network privileges.
    let drop = ["setpriv", "--bounding-set=-net_admin", "--inh-caps=-net_admin"]
    let bash = (geteuid() == 0 ? drop : []) + ["bash", "-c"]
    try await withLocalCluster(ports: ManualPage.portCount) { cluster in
        let script = head + page.script(base: cluster.base)
        let arguments = try [
            script, name, Repository.root, Environment.node, Environment.python, "\(cluster.base)",
        ]
        // No command of a page may ask the machine's metadata service for credentials.
        let environment = ["XDG_STATE_HOME": cluster.state, "AWS_EC2_METADATA_DISABLED": "true"]
        let output = try await run(bash + arguments, in: cluster.state, environment: environment)
        for difference in page.differences(from: output.text, base: cluster.base) {
            Issue.record("\(name), with port \(cluster.base) for 7001: \(difference)")
        }
        if !output.succeeded { Issue.record("\(name): \(output.description)") }
    }
}
