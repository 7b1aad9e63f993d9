import Foundation
import TestKit
import Testing

/// The rules over the repository itself.
@Suite struct RepositoryTests {
    private let repository: WorkingTree

    init() throws {
        repository = try WorkingTree.current.get()
    }

    /// One issue per finding, so that each stands on a line of its own.
    private func expectNone(
        _ findings: [Finding], sourceLocation: SourceLocation = #_sourceLocation
    ) {
        for finding in findings {
            Issue.record("\(finding)", sourceLocation: sourceLocation)
        }
    }

    private func expectNone(
        of rule: (SourceFile) -> [Finding], sourceLocation: SourceLocation = #_sourceLocation
    ) {
        expectNone(repository.files.flatMap(rule), sourceLocation: sourceLocation)
    }

    @Test func `the repository was found`() {
        #expect(repository.files.contains { $0.path == "Package.swift" })
    }

    /// A rule that goes by the target of a file checks nothing once it cannot tell the target.
    @Test(arguments: ImportRules.allowed.keys.filter { $0.wholeMatch(of: /C[A-Z].*/) == nil })
    func `a violation that is planted in a target is found`(target: String) throws {
        let real = try #require(repository.files.first { $0.isSwift && $0.sourceTarget == target })
        let planted = SourceFile(path: real.path, text: "import Foundation\ntry! Date()\n")
        #expect(ImportRules.imports(planted).map(\.line) == [1])
        #expect(CallRules.forcedCasts(planted).count == 1)
        #expect(CallRules.pureRing(planted).count == (ImportRules.sansIO.contains(target) ? 1 : 0))
    }

    @Test func `names are the terms of the field`() {
        expectNone(of: NameRules.privateWords)
        expectNone(of: NameRules.privateWordsInProse)
    }

    @Test func `a place has one meaning`() {
        expectNone(of: NameRules.overloadedTerm)
    }

    @Test func `no assignment hides in a return`() {
        expectNone(of: StatementRules.assignmentsInReturns)
    }

    @Test func `no tuple joins several assignments`() {
        expectNone(of: StatementRules.tupleAssignments)
    }

    @Test func `the documents for contributors are short, and name what exists`() {
        expectNone(of: DocumentRules.sizes)
        expectNone(of: DocumentRules.decisions)
        expectNone(DocumentRules.references(in: repository.files))
    }

    @Test func `every cited decision exists`() {
        expectNone(CitationRules.unknownDecisions(in: repository.files))
        expectNone(of: CitationRules.numbers)
    }

    @Test func `the manual has one way to call curl`() throws {
        let index = try #require(repository.files.first { $0.path == CurlRules.index })
        let definition = CurlRules.definition(in: index)
        try #require(!definition.isEmpty)
        expectNone { CurlRules.otherCalls($0, definition: definition) }
        expectNone(of: CurlRules.missingLink)
    }

    @Test func `targets import in one direction`() {
        expectNone(of: ImportRules.imports)
    }

    @Test func `the pure ring has no clock, no dice and no threads`() {
        expectNone(of: CallRules.pureRing)
    }

    @Test func `nothing but the mutants command plants bugs`() {
        expectNone(of: MutantRules.condition)
    }

    @Test func `no planted bug hides a condition`() {
        expectNone(of: MutantRules.ownLine)
    }

    @Test(arguments: MutantRules.definitions)
    func `every planted bug stands in the code`(definition: String) {
        expectNone(MutantRules.unplanted(of: definition, in: repository.files))
    }

    @Test func `error tables are exhaustive`() {
        expectNone(of: CallRules.errorTables)
    }

    @Test func `text files have one reader`() {
        expectNone(of: ReaderRules.ownReaders)
    }

    @Test func `no vector has more than 16 bytes`() {
        expectNone(of: CallRules.wideVectors)
    }

    @Test func `nothing is forced in Sources`() {
        expectNone(of: CallRules.forcedCasts)
    }

    @Test func `no closure is kept where each access wraps it`() {
        expectNone(of: CallRules.closuresInMutexes)
    }

    @Test func `emberctl does not parse the messages of nodes`() {
        expectNone(of: ProseRules.parsedMessages)
    }

    @Test func `no planned change is thrown away`() {
        expectNone(CallRules.uncommittedChanges(in: repository.files))
    }

    @Test func `unchecked claims carry a reason`() {
        expectNone(of: CallRules.uncheckedClaims)
    }

    @Test func `no work is left for later`() {
        expectNone(of: CallRules.leftovers)
    }

    @Test func `lines fit`() {
        expectNone(of: SizeRules.longLines)
    }

    @Test func `files fit`() {
        expectNone(of: SizeRules.longFiles)
        expectNone(repository.blobs.flatMap(SizeRules.largeBlob))
    }

    @Test func `recorded fixtures stay as they are`() throws {
        let names = repository.blobs.map(\.path).filter(FixtureRules.isRecorded)
            .map { String($0.dropFirst(FixtureRules.folder.count)) }
        try #require(!names.isEmpty)
        let folder = Repository.url(FixtureRules.folder).path
        let found = try Tool(["sha256sum"] + names, in: folder).finish().text
        let listed = try Repository.text(of: FixtureRules.list)
        expectNone(FixtureRules.changes(found: found, listed: listed))
    }

    @Test func `the README is short`() {
        expectNone(of: DocumentRules.readmeLength)
    }

    @Test func `no type with behaviour has many stored properties`() {
        expectNone(CountRules.storedProperties(in: repository.files))
    }

    @Test func `few conditions name a feature level`() {
        expectNone(CountRules.levelConditions(in: repository.files))
    }

    @Test func `few files name a setting of the cluster`() {
        let name = "withoutReplicas"
        #expect(repository.files.contains { $0.sourceTarget != nil && !$0.code(has: name).isEmpty })
        expectNone(CountRules.filesOfSetting(name, in: repository.files))
    }

    @Test func `nothing branches on an operation`() {
        expectNone(of: CountRules.branchesOnOperations)
    }

    @Test func `no function grows long`() {
        var long: [String: (line: Int, length: Int)] = [:]
        for file in repository.files {
            long.merge(SizeRules.longFunctions(file)) { first, _ in first }
        }
        expectNone(SizeRules.ratchet(long, listed: SizeRules.listedFunctions))
    }

    @Test func `everything is in its folder`() {
        expectNone(repository.blobs.flatMap { LayoutRules.topLevel($0.path) })
    }

    @Test func `scripts can be run and stop at a failure`() {
        expectNone(of: LayoutRules.scripts)
    }

    @Test func `every test file asserts something`() {
        expectNone(of: LayoutRules.assertions)
    }

    @Test func `Package.swift keeps the direction of imports`() throws {
        // A scratch folder of its own: the usual one is locked by whoever runs the tests.
        let scratch = try TemporaryDirectory()
        defer { withExtendedLifetime(scratch) {} }
        let output = try Tool(
            ["swift", "package", "--scratch-path", scratch.path, "dump-package"],
            in: Repository.root
        ).finish()
        try #require(output.status == 0, "swift package dump-package: \(output.text)")
        expectNone(ImportRules.manifest(try Manifest(dump: output.text).dependencies))
    }

    @Test func `swift format has nothing to say`() throws {
        let paths = repository.files.filter(\.isSwift).map(\.path)
        let output = try Tool(
            ["swift", "format", "lint", "--strict", "--parallel"] + paths, in: Repository.root
        ).finish()
        #expect(
            output.status == 0,
            """
            `swift format lint` ended with \(output.status); run `swift format -i -p` on these \
            files, and if it is missing install a toolchain of swift.org:
            \(output.text)
            """)
    }
}
