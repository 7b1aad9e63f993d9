import EmberCluster

// Function libraries, in entries and in snapshots.

extension Draw {
    mutating func functionChanges() -> [ClusterCommand] {
        let policy = FunctionChange.Policy.allCases.randomElement(using: &generator)!
        return [
            .changeFunctions(.load(list(0...2) { $0.library() }, policy)),
            .changeFunctions(.delete(functionName())),
        ]
    }

    mutating func functionTable() -> FunctionTable {
        var table = FunctionTable()
        table.revision = max(1, counter())
        table.libraries = OrderedTable(list(0...2) { $0.library() })
        table.deletions = OrderedTable(
            list(0...1) { FunctionTable.Deletion(id: $0.functionName(), revision: $0.counter()) })
        return table
    }

    private mutating func functionName() -> String {
        ["a", "Queue_1", "_", "9"].randomElement(using: &generator)!
    }

    private mutating func library() -> FunctionLibrary {
        let functions = list(0...2) { draw in
            FunctionLibrary.Function(
                name: draw.functionName(), description: draw.optional { $0.text() },
                flags: ScriptFlags(rawValue: UInt8(draw.int(0...31))))
        }
        var library = FunctionLibrary(
            name: functionName(), code: Array(text().utf8), functions: functions)
        library.revision = counter()
        return library
    }
}
