/// The requests that tests draw for one type of value. `Pattern.swift` explains the notation.
///
/// Every command of the keyspace needs a row. A row may also use a command of another family, to
/// make the keys that its own commands need.
package struct CommandFamily: Sendable {
    package static let all = [
        keys, strings, bits, hyperLogLogs, hashes, sets, lists, sortedSets, geo, streams, sort,
    ]

    package let name: String
    /// Each row with its weight.
    let rows: [(pattern: Pattern, weight: Int)]

    /// - Parameters:
    ///   - key: The kind of key that `<key>` stands for: `hash` means `<key:hash>`.
    ///   - pools: They add to the shared pools, or replace some.
    ///   - rows: A row that begins with `5: ` is drawn five times as often.
    init(_ name: String, key: String, pools: [String: String] = [:], rows: [String]) {
        self.name = name
        let pools = sharedPools.merging(pools) { $1 }.merging(["key": "<key:\(key)>"]) { $1 }
        self.rows = rows.map { row in
            let digits = row.prefix(while: \.isNumber)
            let text = digits.isEmpty ? row : String(row.dropFirst(digits.count + 2))
            return (Pattern(text, pools: pools), Int(digits) ?? 1)
        }
    }
}

private let keyKinds = ["string", "hll", "hash", "set", "list", "zset", "geo", "stream"]

/// There are few keys and few names, so that requests meet what others have stored.
///
/// No pool has a number that makes Redis allocate or loop without end. A family's own pools must
/// take the same care.
private let sharedPools = [
    "key:any": "<tag>(\(keyKinds.joined(separator: " | ")))<0..2>",

    // Long texts lie on both sides of the limits for packed values: 64 bytes, or less in tests.
    "member": "12: m<0..11> | 4: <0..9> | 2: m<0..300> | 2: <odd> | <x*63..66>",
    "field": "<member>",
    "value": "16: v<0..99> | 12: <-20..20> | 4: <odd> | 2: <integer> | 3: <y*0..80> | <long>",
    "long": "6: <z*100..300> | <0123456789*800..900>",
    "odd": "'' | ' ' | 'a b' | 007 | -0 | +1 | 1.5 | '\r\n' | \u{E9} | -1 | 40000 | 3000000000",

    "integer": "12: <-10..10> | 2: <-70000..70000> | <extreme>",
    "extreme": """
    9223372036854775807 | 9223372036854775806 | -9223372036854775808 | -9223372036854775807
    | 9223372036854775808 | 2147483647 | 2147483648 | -2147483649 | 4294967296
    """,
    "index": "16: <-6..6> | 4: 0 | 4: -1 | 3: <-200..200> | <extreme>",
    "count": "16: <0..5> | 3: <0..200> | -1 | 9223372036854775807",
    // For commands that repeat elements if the count is negative.
    "signedCount": "16: <-6..6> | 3: <-200..200> | 9223372036854775807 | -9223372036854775808",
    "float": "8: <-10..10> | 6: <-10..10>.(5 | 25 | 1 | 333) | <1..9>e<-20..20> | <oddFloat>",
    "oddFloat": "inf | -inf | +inf | nan | -0 | 1e308 | -1e308 | 1e400 | 5e-324 | 0x10 | .5 | 1.",
    "score": "<float>",

    // Tests control the clock, and let seconds pass between requests.
    "seconds": "8: <1..9> | 8: <100..9999> | <-1..0> | <extreme>",
    "milliseconds": "8: <1..9000> | 8: <100000..9999999> | <-1..0> | <extreme>",
    "unixSeconds": "8: <s+-1..9> | 8: <s+100..9999> | <-1..1> | <extreme>",
    "unixMilliseconds": "8: <ms+-100..9000> | 8: <ms+100000..9999999> | <-1..1> | <extreme>",
    // Tests send blocking commands in a transaction, where they do not wait.
    "timeout": "8: 0 | 4: 0.01 | 4: 1 | -1 | x",

    "glob": "3: * | m* | *1* | m? | '[a-m]*' | '*[^0-4]' | m1 | ''",
].merging(keyKinds.map { ("key:\($0)", "19: <tag>\($0)<0..2> | <key:any>") }) { $1 }
