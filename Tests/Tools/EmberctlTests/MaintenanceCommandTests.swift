import ArgumentParser
import Testing

@testable import emberctl

struct MaintenanceCommandTests {
    @Test func `only the words after two dashes are the command of a maintenance`() throws {
        let run = try MaintenanceCommand.Run.parse(["--zone", "a", "--", "ssh", "-o", "x"])
        #expect(run.scope.nodes == nil)
        #expect(run.command == ["ssh", "-o", "x"])
        #expect(throws: (any Error).self) {
            try MaintenanceCommand.Run.parse(["a", "b", "--", "c"])
        }
    }
}
