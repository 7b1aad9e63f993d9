import ClusterEngine
import ClusterService
import EmberCluster
import KeyImport
import RDBFormat
import Testing

@Suite struct ImportedLibraryTests {
    private let service: ClusterService

    init() {
        service = ClusterService(ScriptedControl(.halfAssigned))
    }

    private var functions: [String] {
        service.view.functions.libraries.flatMap(\.functions).map(\.name)
    }

    private func code(_ name: String, _ function: String) -> [UInt8] {
        Array("#!lua name=\(name)\nredis.register_function('\(function)', function() end)".utf8)
    }

    @Test func `a library stays while a source has it, and those of the cluster stay`() async throws
    {
        try await service.setLibrary(named: "own", to: code("own", "own")).commit()
        var libraries = ImportedLibraries()
        libraries.note(.load([code("a", "old"), code("b", "b")], deletingOthers: false), of: 0)
        libraries.note(.load([code("a", "new")], deletingOthers: false), of: 1)
        #expect(await libraries.write(with: service) == [])
        #expect(functions == ["new", "b", "own"])
        libraries.note(.load([], deletingOthers: true), of: 0)
        libraries.note(.delete("own"), of: 0)
        _ = await libraries.write(with: service)
        #expect(functions == ["new", "own"])
        libraries.note(.delete("a"), of: 1)
        _ = await libraries.write(with: service)
        #expect(functions == ["own"] && libraries.isWritten)
    }

    @Test func `a library that is refused spoils no other`() async {
        var libraries = ImportedLibraries()
        let codes = [code("a", "f"), code("b", "F"), Array("#!js name=c\n".utf8), code("d", "d")]
        libraries.note(.load(codes, deletingOthers: false), of: 0)
        let reasons = [
            "Engine 'js' not found", "a function named 'F' already exists in another library",
        ]
        #expect(await libraries.write(with: service) == reasons.map { LeftOut(.functions($0)) })
        #expect(functions == ["f", "d"] && libraries.isWritten)
    }
}
