import EmberCluster
import Testing

@Suite struct FunctionTableTests {
    private func library(_ name: String, _ functions: [String], code: Int = 1) -> FunctionLibrary {
        FunctionLibrary(
            name: name, code: Array(repeating: 32, count: code),
            functions: functions.map { .init(name: $0) })
    }

    private func table(_ libraries: FunctionLibrary...) throws -> FunctionTable {
        try FunctionTable().applying(.load(libraries, .append), at: 1)
    }

    @Test(arguments: FunctionChange.Policy.allCases)
    func `a repeated change does nothing`(policy: FunctionChange.Policy) throws {
        let first = try table(library("a", ["f"]))
        #expect(try first.applying(.load([library("a", ["f"])], policy), at: 2) == first)
        let empty = try first.applying(.delete("a"), at: 2)
        #expect(empty.libraries.isEmpty && empty.revision == 2)
        #expect(try empty.applying(.delete("a"), at: 3) == empty)
        #expect(try empty.applying(.flush, at: 3) == empty)
    }

    @Test func `the policy says what becomes of other libraries`() throws {
        let first = try table(library("a", ["f"]), library("b", ["g"]))
        let new = [library("a", ["h"], code: 2)]
        #expect(throws: ClusterError.libraryExists("a")) {
            try first.applying(.load(new, .append), at: 2)
        }
        #expect(
            try first.applying(.load(new, .replace), at: 2).libraries.map(\.revision) == [2, 1])
        #expect(try first.applying(.load(new, .flush), at: 2).libraries.map(\.name) == ["a"])
        #expect(throws: ClusterError.libraryExists("a")) {
            try first.applying(.load(new + new, .flush), at: 2)
        }
    }

    @Test func `a function is in one library, whatever its case`() throws {
        let first = try table(library("a", ["f"]), library("b", ["g"]))
        #expect(throws: ClusterError.functionExists("G")) {
            try first.applying(.load([library("a", ["G"], code: 2)], .replace), at: 2)
        }
        let swapped = [library("a", ["g"], code: 2), library("b", ["f"], code: 2)]
        #expect(try first.applying(.load(swapped, .replace), at: 2).revision == 2)
    }

    @Test func `the limits hold for all libraries together`() throws {
        let size = FunctionLibrary.codeByteLimit - 2
        let full: [[FunctionLibrary]] = [
            (0..<4).map { library("l\($0)", ["f\($0)"], code: size) },
            (0..<FunctionTable.libraryLimit).map { library("l\($0)", ["f\($0)"]) },
            [library("l", (0..<FunctionTable.functionLimit).map { "f\($0)" })],
        ]
        for libraries in full {
            let table = try FunctionTable().applying(.load(libraries, .append), at: 1)
            let error = #expect(throws: ClusterError.self) {
                try table.applying(.load([library("more", ["more"])], .append), at: 2)
            }
            #expect(error?.description.contains("can store at most") == true)
        }
    }

    @Test func `only the latest deletions are kept`() throws {
        var table = FunctionTable()
        for number in 0...Revision(FunctionTable.deletionLimit) {
            let name = "l\(number)"
            table = try table.applying(.load([library(name, ["f"])], .append), at: 2 * number + 1)
            table = try table.applying(.delete(name), at: 2 * number + 2)
        }
        #expect(table.deletions.count == FunctionTable.deletionLimit)
        #expect(table.deletions["l0"] == nil)
    }
}
