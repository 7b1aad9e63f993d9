import HostSystem
import Logging
import Testing

@testable import ember_node

@Suite struct BusyPortsTests {
    private struct Refusal: ListenError { let isPortBusy: Bool }

    private let log = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    private let never = Shutdown(requests: AsyncStream { _ in })

    @Test func `a port that is free in a moment is waited for`() async throws {
        var ports = BusyPorts(timeout: .seconds(60), until: never, log: log)
        var attempts = 0
        let port = try await ports.wait {
            attempts += 1
            if attempts < 3 { throw Refusal(isPortBusy: true) }
            return 7_001
        }
        #expect(port == 7_001 && attempts == 3)
    }

    @Test func `a node that must stop does not wait for a port`() async {
        let now = Shutdown(requests: AsyncStream { $0.yield() })
        var ports = BusyPorts(timeout: .seconds(60), until: now, log: log)
        await #expect(throws: CancellationError.self) {
            try await ports.wait { throw Refusal(isPortBusy: true) }
        }
    }

    @Test func `other failures, and a port that stays busy, end the start`() async {
        for isBusy in [true, false] {
            var ports = BusyPorts(timeout: isBusy ? .zero : .seconds(60), until: never, log: log)
            await #expect(throws: Refusal.self) {
                try await ports.wait { throw Refusal(isPortBusy: isBusy) }
            }
        }
    }
}
