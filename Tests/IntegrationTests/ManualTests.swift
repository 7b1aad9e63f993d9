import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// The README, the manual and the API guide do what they show. `ManualPage` has the rules.
    @Suite struct Manual {
        /// From the root of the repository. The references are made from the code, and show no
        /// commands.
        static func pages() throws -> [String] {
            try ["README.md", "openapi/README.md"] + markdown(in: "deploy/docs")
        }

        @Test(arguments: try pages())
        func `the commands of a page work, and print what it shows`(path: String) async throws {
            let page = try Self.read(path)
            #expect(page.faults == [])
            try #require(!page.steps.isEmpty)
            if let runner = page.runner {
                let namesPage = try Repository.text(of: runner).contains(path)
                #expect(namesPage, "\(runner) does not read this page")
                return
            }
            let repository = Repository.root
            let head = try Repository.text(of: "Tests/IntegrationTests/Fixtures/manual.sh")
            try await withLocalCluster(ports: ManualPage.portCount) { cluster in
                let script = head + page.script(base: cluster.base)
                let arguments = try [repository, Environment.node, Environment.python]
                let output = try await run(
                    Self.bash + ["-c", script, path] + arguments + ["\(cluster.base)"],
                    in: cluster.state, environment: ["XDG_STATE_HOME": cluster.state],
                    within: .seconds(300))
                #expect(output.succeeded, "\(output)")
                #expect(page.differences(from: output.text) == [])
            }
        }

        @Test func `few blocks are exempt, and the README stays short`() throws {
            let skipped = try Self.pages().flatMap { try Self.read($0).skipped }
            #expect(skipped.count <= 3, "\(skipped)")
            #expect(try Repository.text(of: "README.md").count { $0 == "\n" } <= 130)
        }

        @Test func `every link leads to a file, and to its heading`() throws {
            let root = URL(fileURLWithPath: Repository.root)
            for path in try Self.pages() + Self.markdown(in: ".github") {
                let source = root.appendingPathComponent(path)
                for link in try Self.read(path).links {
                    let parts = link.components(separatedBy: "#")
                    let target =
                        parts[0].isEmpty
                        ? source
                        : source.deletingLastPathComponent().appendingPathComponent(parts[0])
                    let exists = FileManager.default.fileExists(atPath: target.path)
                    #expect(exists, "\(path): \(link)")
                    guard exists, parts.count > 1 else { continue }
                    let page = try ManualPage(String(contentsOf: target, encoding: .utf8))
                    #expect(page.anchors.contains(parts[1]), "\(path): \(link)")
                }
            }
        }

        @Test func `the index names every page of the manual`() throws {
            let named = try Self.read("deploy/docs/README.md").links.map { "deploy/docs/" + $0 }
            let unnamed = try Set(Self.markdown(in: "deploy/docs")).subtracting(named)
            #expect(unnamed == ["deploy/docs/README.md"])
        }

        @Test func `a block is run, or has a reason, or is a fault`() {
            let page = ManualPage(
                """
                ## The `--port`: a [link](a.md#b)
                <!-- test: grep 'a' b -->
                ```sh
                curl 10.0.0.2:8002 # 7001, 17001, 70010, 8000
                ```
                <!-- not run: it needs root -->
                ```sh
                reboot
                ```
                ```bash
                ls
                ```

                    ls
                """)
            #expect(
                page.script(base: 12_000) == #"""
                    printf '\n@line 2\n'
                    eventually 'grep '\''a'\'' b'
                    printf '\n@line 3\n'
                    curl 127.0.0.2:13001 # 12000, 17001, 70010, 8000

                    """#)
            #expect(page.skipped == ["it needs root"])
            #expect(page.faults.map { String($0.prefix(7)) } == ["line 10", "line 14"])
            #expect(page.links == ["a.md#b"])
            #expect(page.anchors.map { String($0.prefix(14)) } == ["the---port-a-l"])
        }

        @Test func `other ids and numbers pass, and other words or a refusal do not`() {
            let page = ManualPage("```sh\nls\n```\n```text\n01a2b03c…  succeeded 5\n…\n```")
            func passes(_ printed: String) -> Bool {
                page.differences(from: "\n@line 1\n" + printed).isEmpty
            }
            #expect(passes("more\nf5a9333973c175a0 succeeded 17\n"))
            #expect(!passes("f5a9333973c175a0 failed 17\n"))
            #expect(!passes("f5a9333973c175a0 succeeded 17\n@refused 404\n"))
        }

        /// Readers of the manual are not root, so a node must not need root's network privileges.
        private static var bash: [String] {
            let drop = ["setpriv", "--bounding-set=-net_admin", "--inh-caps=-net_admin"]
            return (geteuid() == 0 ? drop : []) + ["bash"]
        }

        private static func markdown(in folder: String) throws -> [String] {
            try FileManager.default.contentsOfDirectory(
                atPath: Repository.root + "/" + folder
            ).filter { $0.hasSuffix(".md") }.sorted().map { folder + "/" + $0 }
        }

        private static func read(_ path: String) throws -> ManualPage {
            try ManualPage(Repository.text(of: path))
        }
    }
}
