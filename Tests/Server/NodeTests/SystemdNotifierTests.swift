import HostSystem
import Synchronization
import Testing

@testable import ember_node

@Suite struct SystemdNotifierTests {
    private final class Receiver: Sendable {
        let messages = Mutex([[NotifySocket.Assignment]]())
        let isFull = Mutex(false)

        var notifier: SystemdNotifier {
            SystemdNotifier { message in
                guard !self.isFull.withLock({ $0 }) else { return false }
                self.messages.withLock { $0.append(message) }
                return true
            }
        }

        var received: [[NotifySocket.Assignment]] { messages.withLock { $0 } }
    }

    @Test func `the timeout is extended while keys load, and the start ends once`() {
        let systemd = Receiver()
        var notifier = systemd.notifier
        notifier.report(isLoading: true, status: "reading")
        notifier.report(isLoading: true, status: "reading")
        notifier.report(isLoading: false, status: "replica")
        notifier.report(isLoading: false, status: "replica")
        notifier.report(isLoading: true, status: "reading")
        let expected: [[NotifySocket.Assignment]] = [
            [.status("reading"), .extendTimeout(seconds: 30)], [.extendTimeout(seconds: 30)],
            [.status("replica"), .ready], [.status("reading")],
        ]
        #expect(systemd.received == expected)
    }

    @Test func `a message that systemd did not take is sent again`() {
        let systemd = Receiver()
        var notifier = systemd.notifier
        systemd.isFull.withLock { $0 = true }
        notifier.report(isLoading: false, status: "replica")
        systemd.isFull.withLock { $0 = false }
        notifier.report(isLoading: false, status: "replica")
        #expect(systemd.received == [[.status("replica"), .ready]])
    }
}
