import APIDocuments
import ClusterService
import EmberCluster
import Foundation
@testable import HTTPAdapter
import HostSystem
import JSONCoding
import TestKit
import Testing

/// curl, `emberctl` and the console send the same request for each remedy. The first two run here.
/// `Tests/System/Browser/test_remedies.py` gives the same specimens to the console.
@Suite(.serialized) struct RemedyFormTests {
    /// A request in a form that can be compared.
    private struct Sent: Equatable {
        var method: String
        var path: String
        var query: [String: String] = [:]
        var fields: [String: JSONValue] = [:]

        init(_ method: String, _ target: String, _ body: String?) throws {
            let url = try #require(URLComponents(string: target))
            self.method = method
            path = url.path
            for item in url.queryItems ?? [] { query[item.name] = item.value ?? "true" }
            if case .object(let members)? = try body.map({ try JSONValue(parsing: $0.utf8) }) {
                fields = members
            }
        }

        init(_ request: Request) throws {
            try self.init(request.method, request.target, request.body)
        }

        /// Without the parameters that choose when and in which pages the reply comes.
        var essence: Sent {
            var sent = self
            for name in ["wait", "dry_run", "page_size", "top_count"] { sent.query[name] = nil }
            return sent
        }
    }

    /// The address of a member, which stands in for the node that the operator has added.
    private static let address = StubCluster.address(3).respAuthority

    private func filled(_ text: String) -> String {
        text.replacing("HOST:PORT", with: Self.address)
    }

    private func withRecorder(_ body: (RequestRecorder) async throws -> Void) async throws {
        try await RunningAPI.run { api in
            let provocation = Provocation(api.cluster)
            for code in [Finding.Code.specBlocked, .underMaintenance] {
                _ = provocation.provoke(code)
            }
            api.cluster.publish { $0.reviving(StubCluster.nodeIDs[3]) }
            let recorder = try RequestRecorder(before: api)
            defer { recorder.stop() }
            try await body(recorder)
        }
    }

    /// The request of a remedy, with the placeholder filled in; nil for a command for a shell.
    private func wanted(by forms: RemedyForms) throws -> Sent? {
        try forms.request.map { try Sent($0.method, filled($0.path), $0.body.map(filled)) }
    }

    @Test func `each remedy has a specimen`() throws {
        let source = try Repository.text(of: "Sources/Node/ClusterService/Findings/Remedy.swift")
        let cases = source.matches(of: /\n    case (\w+)/).map { String($0.1) }
        let covered = Remedy.specimens.map { String("\($0)".prefix { $0 != "(" }) }
        #expect(Set(cases) == Set(covered))
    }

    @Test func `curl sends the request of each remedy`() async throws {
        try await withRecorder { recorder in
            for remedy in Remedy.specimens {
                let forms = RemedyForms(remedy) { _ in recorder.url }
                guard let wanted = try wanted(by: forms) else { continue }
                let (requests, output) = try await recorder.run(filled(forms.command))
                let sent = try requests.map { try Sent($0) }
                #expect(sent == [wanted], "\(forms.command): \(output)")
            }
        }
    }

    @Test func `emberctl sends the request of each remedy`() async throws {
        try await withRecorder { recorder in
            for remedy in Remedy.specimens {
                let forms = RemedyForms(remedy) { _ in recorder.url }
                guard let wanted = try wanted(by: forms)?.essence else { continue }
                #expect(forms.request?.emberctl_command == forms.emberctl)
                let line = filled(forms.emberctl) + (wanted.method == "GET" ? "" : " --yes")
                let (requests, output) = try await recorder.run(line)
                let sent = try requests.map { withoutAdditions(try Sent($0).essence, to: remedy) }
                let changes = requests.count {
                    $0.method != "GET" && !$0.target.contains("dry_run")
                }
                #expect(changes == (isConfirmed(remedy, wanted) ? 1 : 0), "\(line): \(output)")
                // emberctl looks names up before it acts, and begins a change with its dry run.
                let relevant = sent.filter {
                    wanted.method == "GET" ? $0 == wanted || $0.method != "GET" : $0.method != "GET"
                }
                #expect(
                    !relevant.isEmpty && relevant.allSatisfy { $0 == wanted },
                    "\(forms.emberctl): \(output) \(sent)")
            }
        }
    }

    /// Whether `emberctl` sends the change after its dry run.
    private func isConfirmed(_ remedy: Remedy, _ request: Sent) -> Bool {
        // It stops a bootstrap after the dry run, because the stub's cluster is formed.
        if case .bootstrap = remedy { return false }
        return request.method != "GET" && remedy != .testArchive
    }

    /// Removes what `emberctl` adds to a request without changing its meaning.
    private func withoutAdditions(_ request: Sent, to remedy: Remedy) -> Sent {
        var sent = request
        // An empty object or list is the same as none.
        sent.fields = sent.fields.filter { $0.value != .object([:]) && $0.value != .array([]) }
        switch remedy {
        case .failOver(_, let mode, let target):
            // These pin the primary and the successor that the plan shows.
            sent.fields["expected_primary_id"] = nil
            if mode == .graceful, target == nil { sent.fields["target_node_id"] = nil }
        case .recoverShard where sent.fields["source"] == .string("archive"):
            sent.fields["source"] = nil
        case .replicate(nil, _):
            // The API takes the address or the id of a node.
            sent.path.replace("\(StubCluster.nodeIDs[3])", with: Self.address)
        case .rebalanceByMemory where sent.fields["steps"] != nil:
            // The change has the steps of its dry run in place of the strategy.
            sent.fields = ["strategy": .string("memory")]
        case .showRaft: sent.query["node_id"] = nil
        default: break
        }
        return sent
    }

    @Test func `an id stays one word in a command for a shell`() async throws {
        try await withRecorder { recorder in
            let forms = RemedyForms(.exportSetAside(id: Remedy.awkward)) { _ in recorder.url }
            #expect(forms.request == nil && forms.emberctl == forms.command)
            let line = forms.command.replacing("ember-node", with: #"printf '%s\n'"#)
                .replacing("redis-cli -h HOST -p PORT --pipe", with: "tail -n 1")
            let output = try await recorder.run(line).output
            #expect(output == Remedy.awkward + "\n")
        }
    }

    @Test func `the specimens of the console's test are current`() throws {
        let lines = try Remedy.specimens.compactMap { remedy in
            try RemedyForms(remedy) { _ in "http://127.0.0.1:8001" }.request.map {
                String(decoding: try JSONWriter.write($0).array, as: UTF8.self) + "\n"
            }
        }
        try Repository.requireCurrent("Tests/System/Browser/remedies.jsonl", is: lines.joined())
    }
}
