import EmberCluster
import TestKit
import Testing

/// The message that refuses a text; empty if the text is accepted.
private func refusal<Value>(_ parse: @autoclosure () throws -> Value) -> String {
    do { _ = try parse() } catch { return "\(error)" }
    return ""
}

@Suite struct ValueTextTests {
    @Test func `durations have the values and the errors of the shared table`() throws {
        let lines = try Repository.text(of: "Tests/Tools/durations.txt").split(separator: "\n")
        #expect(lines.count > 20)
        for line in lines where !line.hasPrefix("#") {
            let cells = line.split(separator: "|", omittingEmptySubsequences: false)
            for text in cells.dropFirst() {
                if let count = Int64(cells[0]) {
                    #expect((try? DurationText.duration(text)) == .milliseconds(count), "\(text)")
                } else {
                    #expect(refusal(try DurationText.duration(text)).contains(cells[0]), "\(text)")
                }
            }
        }
    }

    @Test func `a setting that counts a unit also takes a bare integer`() throws {
        for text in ["1500", "1500\r", "1.5s", "1.5e+03"] {
            #expect(try DurationText.count(text, of: .milliseconds) == 1_500)
        }
        #expect(try DurationText.count("0.25ms", of: .microseconds) == 250)
        for (text, cause) in [
            ("1.500", "no unit"), ("9999999999999999", "too long"),
            ("1.500ms", "number of milliseconds"), ("0.1ns", "number of milliseconds"),
        ] {
            #expect(refusal(try DurationText.count(text, of: .milliseconds)).contains(cause))
        }
    }

    @Test(arguments: [
        (1 << 30, "1gb|1GB|1Gb|1Gi|1GiB|1 GiB|1.0 GiB|1024Mi|1073741824|1.073741824e+09| 1gb\r"),
        (1_000_000_000, "1g|1G|1000m|1000M|1e9|1E9"), (3 << 29, "1.5 GB|1.5Gi|1536mb|1.5\u{A0}GiB"),
        (512, "512|512b|512 B|512 bytes|.5kb"), (1_126, "1.1 KiB"), (0, "0|0gb|0.0 KiB"),
        (1 << 40, "1tb|1Ti"), (1 << 60, "1Ei|1.0 EiB"), (.max, "9223372036854775807"),
    ])
    func `equal sizes have one value`(count: Int, texts: String) throws {
        for text in texts.split(separator: "|") { #expect(try SizeText.bytes(text) == count) }
    }

    @Test(arguments: [
        ("comma", "1,024|1,5gb|1.000.000|1_000"), ("negative", "-1"), ("decimals", "0.5|1.000"),
        ("too large", "8EiB|9223372036854775808|9223372036854775807kb|1e255"),
        ("write GiB for a size from INFO", "1.00G|1.5G|1.5g"), ("write KiB", "976.56K"),
        ("less than a byte", "0.0001kb"), ("KiB, MiB", " |gb|+1|1x|1Gbit|1 024|1gb1|50%|1mb/s"),
    ])
    func `a bad size is refused with its cause`(cause: String, texts: String) {
        for text in texts.split(separator: "|") {
            #expect(refusal(try SizeText.bytes(text)).contains(cause), "\(text)")
        }
    }

    @Test func `a rate may end in per second, and is never in bits`() throws {
        for text in ["20mb", "20MB/s", "20.0 MiB/s"] {
            #expect(try SizeText.bytesPerSecond(text) == 20 << 20)
        }
        #expect(refusal(try SizeText.bytesPerSecond("100Mb/s")).contains("bits"))
        for text in ["100Mbps", "1mb/h"] { #expect((try? SizeText.bytesPerSecond(text)) == nil) }
    }

    @Test func `there are four words for true, and four for false`() throws {
        for text in ["true", "True", "TRUE", "yes", "On", "1", "yes\r"] {
            #expect(try BooleanText.value(text))
        }
        for text in ["false", "False", "NO", "off", "0"] { #expect(try !BooleanText.value(text)) }
        for text in ["", "2", "maybe", "yes no"] { #expect((try? BooleanText.value(text)) == nil) }
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `every spelling of a random value reads back`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        for _ in 0..<300 {
            let count = Int.random(in: 0..<1 << 42, using: &random) >> (random.next() % 40)
            let duration = Duration.milliseconds(count)
            let seconds = "\(count / 1_000).\(String(1_000 + count % 1_000).dropFirst())"
            for text in [DurationText.string(duration), "\(seconds) sec", "PT\(seconds)S"] {
                #expect(try DurationText.duration(text) == duration, "\(text)")
            }
            #expect(try SizeText.bytes("\(seconds)e3") == count)
            for unit in ["kb", "Ki", " KiB"] {
                #expect(try SizeText.bytes("\(count)\(unit)") == count << 10)
            }
        }
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `no text traps, and none gives a negative value`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let pieces = "0|1|59|9223372036854775807|.|,|:|-|+|e|255| |P|T|M|w|d|ms|ns|EiB|k|/|\0|é|SUN"
            .split(separator: "|")
        for _ in 0..<3_000 {
            let text = (0...random.next() % 6).map { _ in pieces.randomElement(using: &random)! }
                .joined()
            #expect((try? SizeText.bytesPerSecond(text)) ?? 0 >= 0, "\(text)")
            #expect((try? DurationText.count(text, of: .microseconds)) ?? 0 >= 0, "\(text)")
            let line = CronLine.normalized("0 0 * \(text) \(text)")
            #expect(CronLine.normalized(line) == line, "\(text)")
        }
    }

    @Test(arguments: [
        ("0 3 * * MON-FRI", "0 3 * * 1-5"), ("0 3 1 JAN,jul-Dec/2 *", "0 3 1 1,7-12/2 *"),
        ("0 3 * * FRI-SUN", "0 3 * * 5-7"), ("0 3 * * sun-tue,Saturday", "0 3 * * 0-2,6"),
        ("0 3 * * SUN-SUN", "0 3 * * 0-0"), ("0\t3  * * 7\r", "0 3 * * 7"),
        ("@yearly", "0 0 1 1 *"), ("@daily", "@daily"),
    ])
    func `a cron line is stored without names`(typed: String, stored: String) throws {
        #expect(CronLine.normalized(typed) == stored)
        #expect(try CronLine(stored).next(after: 0) != nil)
    }

    @Test(arguments: ["0 3 * MON *", "0 3 * * JAN", "0 3 * * FRI-MON", "0 3 * * */MON"])
    func `a name in the wrong place of a cron line is refused`(typed: String) {
        #expect(throws: ClusterError.self) { try CronLine(CronLine.normalized(typed)) }
    }
}
