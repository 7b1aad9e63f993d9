import EmberCluster
import Keyspace
import Testing

@testable import KeyImport

/// In the commands, `#` stands for a number that grows, and `?` for one below 20.
@Suite struct LargeKeyTests {
    private static let filler = String(repeating: "x", count: 1_000)
    private static let fills = [
        "RPUSH {t}list @", "RPUSH {t}done @", "SADD {t}set @", "HSET {t}hash @ 1",
        "ZADD {t}zset 99 @", "XADD {t}stream #-1 f @", "APPEND {t}string @",
    ]
    private static let changes = [
        "RPUSH {t}list # #", "LPUSH {t}list # #", "LPOP {t}list", "LSET {t}list 1 #",
        "LMOVE {t}list {t}done LEFT RIGHT", "RPOPLPUSH {t}list {t}small", "SADD {t}set ?",
        "SMOVE {t}set {t}few ?", "SMOVE {t}few {t}set ?", "HINCRBY {t}hash ? 3", "HDEL {t}hash ?",
        "ZINCRBY {t}zset 1 ?", "ZREM {t}zset ?", "XADD {t}stream MAXLEN = 500 #-1 f v",
        "APPEND {t}string #", "SETBIT {t}string ? 1", "PEXPIREAT {t}list 9#000000",
        "PERSIST {t}list",
    ]

    private final class Clients {
        let world: LargeKeyWorld
        private var number = 0

        init(seed: UInt64, fills: [String] = LargeKeyTests.fills, count: Int = 40) throws {
            world = LargeKeyWorld(seed: seed)
            for _ in 0..<count { for fill in fills { write(fill) } }
            try world.begin()
        }

        func write(_ template: String) {
            number += 1
            let command = template.map { character in
                switch character {
                case "#": "\(number)"
                case "?": "\(world.random.next() % 20)"
                case "@": "\(number)" + filler
                default: String(character)
                }
            }
            world.write(command.joined())
        }

        func change() { write(changes.randomElement(using: &world.random)!) }

        var largeDumps: [String] { world.dumped.filter { $0 != "{t}small" && $0 != "{t}few" } }
    }

    @Test func `large values of all types change, and none is read again`() throws {
        let clients = try Clients(seed: 1)
        for step in 0..<400 {
            clients.change()
            clients.world.step()
            // A stream that is resumed brings no command twice.
            if step % 100 == 99 { clients.world.cut(.stream(0)) }
        }
        try clients.world.cutOver()
        #expect(clients.world.isEqual)
        #expect(clients.largeDumps == [])
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `whatever breaks, each command counts once`(seed: UInt64) throws {
        let clients = try Clients(seed: seed)
        let world = clients.world
        // Some commands fall between the two offsets of a read.
        world.afterDump = { [unowned clients] in
            if clients.world.random.next() % 8 == 0 { clients.change() }
        }
        world.run(steps: 100)
        for _ in 0..<500 {
            clients.change()
            world.step()
            switch world.random.next() % 150 {
            case 0: world.cut(.stream(0))
            case 1: world.cut(.values(0))
            case 2: world.cut(.target(0))
            case 3: world.refusals = ("RPUSH", 1)
            case 4: clients.write("COPY {t}done {t}list REPLACE")
            case 5: clients.write("SUNIONSTORE {t}set {t}set {t}few")
            default: break
            }
        }
        world.afterDump = {}
        try world.cutOver()
        #expect(world.isEqual, "seed \(seed)")
    }

    @Test func `after one more read the commands are forwarded again`() throws {
        let clients = try Clients(seed: 2, fills: ["RPUSH {t}list @", "RPUSH {t}done @"])
        clients.world.run()
        clients.write("COPY {t}done {t}list REPLACE")
        for _ in 0..<200 {
            clients.write("LPUSH {t}list #")
            clients.world.step()
        }
        try clients.world.cutOver()
        #expect(clients.world.isEqual)
        #expect(clients.largeDumps == ["{t}list"])
    }

    @Test(arguments: [
        ["PEXPIREAT {t}hash 2000", "HSET {t}hash new 1", "PEXPIREAT {t}hash 9000"],
        ["PEXPIREAT {t}hash 2000", "PERSIST {t}hash"],
        ["HPEXPIREAT {t}hash 2000 FIELDS 1 n", "HPERSIST {t}hash FIELDS 1 n"],
        [
            "HPEXPIREAT {t}hash 2000 FIELDS 1 n", "HINCRBY {t}hash n 1",
            "HPEXPIREAT {t}hash 9000 FIELDS 1 n",
        ],
    ])
    func `what expires here before the source's last commands arrive is read again`(
        commands: [String]
    ) throws {
        let clients = try Clients(seed: 3, fills: ["HSET {t}hash @ 1 n 5"])
        clients.world.run()
        clients.write(commands[0])
        clients.world.run(steps: 100)
        clients.world.targetClock = 3_000
        for command in commands.dropFirst() { clients.write(command) }
        try clients.world.cutOver()
        #expect(clients.world.isEqual)
    }

    @Test func `a very large value comes in pieces, and begins again if one is refused`() throws {
        let clients = try Clients(seed: 4, fills: ["RPUSH {t}list @"], count: 300)
        clients.write("PEXPIREAT {t}list 9000")
        clients.world.refusals = ("RPUSH", 1)
        try clients.world.cutOver()
        #expect(clients.world.isEqual)
        #expect(clients.world.refusals.count == 0)
        #expect(clients.world.largestRequest < 70_000)
    }

    @Test(arguments: [
        ("RPUSH {t}k @", "RPUSH"), ("HSETEX {t}k PXAT 9000 FIELDS 1 @ 1", "HPEXPIREAT"),
        ("XADD {t}k #-1 f @", "XSETID"),
    ])
    func `a value that is evicted between its pieces begins again`(
        fill: String, piece: String
    ) throws {
        let clients = try Clients(seed: 5, fills: [fill], count: 140)
        clients.world.evictsBefore = piece
        try clients.world.cutOver()
        #expect(clients.world.evictsBefore == nil)
        #expect(clients.world.isEqual)
    }

    @Test(arguments: ["XSETID", "RENAME"])
    func `a large value that is never taken whole leaves the former one`(refused: String) throws {
        let clients = try Clients(seed: 7, fills: ["XADD {t}k #-1 f @"], count: 140)
        let world = clients.world
        world.askTarget("SET {t}k former")
        world.refusals = (refused, .max)
        for _ in 0..<300 {
            world.step()
            try #require(world.askTarget("GET {t}k") == "$6\r\nformer\r\n")
        }
        #expect(world.refusals.count < .max)
        world.cut(.target(0))
        world.refusals.count = 0
        try world.cutOver()
        #expect(world.isEqual)
    }

    @Test func `a command that is forwarded to an evicted key leaves no part of its value`() throws
    {
        let clients = try Clients(seed: 6, fills: ["HSET {t}hash @ 1"])
        let world = clients.world
        world.run()
        world.evictsBefore = "HSET"
        world.refusals = ("RESTORE", .max)
        clients.write("HSET {t}hash new 1")
        world.run(steps: 100)
        #expect(world.evictsBefore == nil && world.target.storedKeyCount() == 0)
        world.refusals.count = 0
        try world.cutOver()
        #expect(world.isEqual)
    }

    @Test(
        arguments: [
            ("XADD k MAXLEN = 5 LIMIT 9 1-1 limit 2", "XADD k MAXLEN = 5 1-1 limit 2"),
            ("XTRIM k MINID = 5-0 LIMIT 9", "XTRIM k MINID = 5-0"), ("XTRIM k MAXLEN ~ 5", nil),
            ("EXPIRE k 5", nil), ("SPOP k", nil), ("XTRIM k MAXLEN", "XTRIM k MAXLEN"),
        ] as [(String, String?)])
    func `only what does the same here is forwarded`(command: String, expected: String?) {
        let copy = LargeKeys.Copy(source: 0, offsets: 0...0, expiry: 0, hasExpiringFields: false)
        let words = command.split(separator: " ").map { Array($0.utf8) }
        let forwarded = ForwardedCommand.all(for: words) { _ in copy }.first?.words
        #expect(forwarded == expected?.split(separator: " ").map { Array($0.utf8) })
    }
}
