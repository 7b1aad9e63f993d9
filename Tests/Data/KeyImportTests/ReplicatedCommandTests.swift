import EmberCluster
import RDBFormat
import RESPCodec
import Testing

@testable import KeyImport

@Suite struct ReplicatedCommandTests {
    @Test(arguments: [
        ("SET a 1 PXAT 5", ["a"]), ("INCR a", ["a"]), ("DEL a b c", ["a", "b", "c"]),
        ("MSET a 1 b 2", ["a", "b"]), ("RENAME a b", ["a", "b"]), ("PFADD a x", ["a"]),
        ("BITOP AND a b", ["a"]), ("COPY a b REPLACE", ["b"]), ("XGROUP CREATE a g $", ["a"]),
        ("SORT a STORE b", ["b"]), ("MSETEX 2 a 1 b 2 EX 5", ["a", "b"]),
        ("MSETEX 9223372036854775807 a 1", ["a"]), ("DELEX a IFEQ b", ["a"]),
        ("DELIFEQ a b", ["a"]),
    ])
    func `a command names every key that it may change`(text: String, keys: [String]) {
        #expect(command(text) == .changes(keys.map { Array($0.utf8) }))
    }

    @Test func `some commands concern no key, or all`() {
        #expect(command("PING") == .nothing)
        #expect(command("PUBLISH channel message") == .nothing)
        #expect(command("SELECT 3") == .selects(3))
        #expect(command("FLUSHALL") == .emptiesAll)
        #expect(command("swapdb 0 1") == .swaps([0, 1]))
        #expect(command("FLUSHDB ASYNC") == .emptiesDatabase)
        #expect(command("MOVE a 0") == .movesBetweenDatabases([[0x61]], to: 0))
        #expect(command("COPY b a DB 2") == .movesBetweenDatabases([[0x61]], to: 2))
    }

    @Test func `the commands of moving slots name slots, and no key`() {
        let slots = SlotSet([SlotRange(start: 5, end: 5)!, SlotRange(start: 7, end: 9)!])
        #expect(command("TRIMSLOTS RANGES 2 5 5 7 9") == .trims(slots))
        #expect(command("SFLUSH 5 5 7 9 ASYNC") == .empties(slots))
        #expect(command("cluster flushslot 5") == .empties(SlotSet(HashSlot(5)!)))
        #expect(command("TRIMSLOTS RANGES 1 9 99999") == .trims(.all))
        #expect(command("CLUSTER SYNCSLOTS CONF ASM-TASK x") == .nothing)
        #expect(command("CLUSTER SETSLOT 5 NODE id") == .nothing)
    }

    @Test func `FUNCTION changes libraries`() {
        let code = Array("code".utf8)
        for load in ["FUNCTION LOAD code", "function load replace code"] {
            #expect(command(load) == .changesLibraries(.load([code], deletingOthers: false)))
        }
        #expect(command("FUNCTION DELETE Queue") == .changesLibraries(.delete("Queue")))
        #expect(command("FUNCTION FLUSH") == .changesLibraries(.load([], deletingOthers: true)))
        let damaged = LeftOut(.functions("DUMP payload version or checksum are wrong"))
        #expect(command("FUNCTION RESTORE 0123456789") == .leavesOut(damaged))
    }

    @Test func `a source that asks for the offset gets 0 at once`() throws {
        let stream = SourceStream()
        _ = stream.greeting(nil, at: .zero)
        let file = RDBSample().file
        let question = request("REPLCONF", "GETACK", "*")
        stream.receive(Array("+OK\r\n+FULLRESYNC h 5\r\n$\(file.count)\r\n".utf8) + file)
        while try stream.next() != nil {}
        stream.receive(question)
        #expect(try stream.next() == .ask(request("REPLCONF", "ACK", "0")))
    }

    @Test func `what is not understood is named`() {
        #expect(command("someday a b") == .unknown("SOMEDAY", [[0x61]]))
        #expect(command("someday") == .unknown("SOMEDAY", []))
        #expect(command("EVAL return 1 a") == .script)
    }

    private func command(_ text: String) -> ReplicatedCommand {
        withCommandFrame(text.split(separator: " ").map { Array($0.utf8) }) {
            ReplicatedCommand($0)
        }
    }
}
