import Foundation
import Glibc
import TestKit
import Testing

extension RealProcesses {
    /// `Tests/System/Packaging/first-day` runs the unit itself.
    @Suite struct Systemd {
        @Test(arguments: [false, true])
        func `a node reports its start, its role and its stop`(isAbstract: Bool) async throws {
            try await withFolder { folder in
                let name = (isAbstract ? "@" : "") + folder + "/notify"
                let receiver = try listen(at: name)
                defer { close(receiver) }
                let log = try #require(FileHandle(forWritingAtPath: "/dev/null"))
                let node = try ChildProcess(
                    [Environment.node, "--data-dir", folder + "/data", "--port", "0"], in: "/",
                    environment: ["NOTIFY_SOCKET": name], output: log, errors: log)
                defer { node.destroy() }
                var lines: [String] = []
                for line in ["READY=1", "STATUS=spare", "STOPPING=1"] {
                    if line == "STOPPING=1" { node.send(SIGTERM) }
                    try await eventually(
                        "the node sends \(line)",
                        holds: {
                            lines += receive(from: receiver)
                            return lines.contains { $0.hasPrefix(line) }
                        })
                }
                #expect(try await node.waitForEnd(within: testTimeout) == .exited(0))
                #expect(lines.count { $0 == "READY=1" } == 1)
            }
        }

        private func listen(at name: String) throws -> Int32 {
            let path = name.hasPrefix("@") ? [0] + name.utf8.dropFirst() : Array(name.utf8)
            let address = withUnsafeBytes(of: sa_family_t(AF_UNIX)) { Array($0) } + path
            let receiver = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
            let status = address.withUnsafeBytes {
                bind(
                    receiver, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                    socklen_t($0.count))
            }
            try #require(status == 0)
            return receiver
        }

        /// The lines of the next datagram, if there is one.
        private func receive(from receiver: Int32) -> [String] {
            var bytes = [UInt8](repeating: 0, count: 4_096)
            let count = recv(receiver, &bytes, 4_096, Int32(MSG_DONTWAIT))
            return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
                .components(separatedBy: "\n")
        }
    }
}
