// The kinds of rows in the table of `ConfigParameter`, with Redis' reasons for a bad value.

import EmberCluster

/// Why a parameter does not take a value.
struct ParameterError: Error {
    /// In the words of Redis, which is all that `CONFIG SET` answers.
    let reason: String
    /// The reason, and what to write instead.
    let explanation: String

    init(_ reason: String, cause: ValueError? = nil) {
        self.reason = reason
        explanation = cause.map { "\(reason): \($0)" } ?? reason
    }
}

extension ConfigParameter {
    static func fixed(
        _ name: StaticString, _ value: @escaping @Sendable (ServerContext) -> String
    ) -> Self {
        Self(names: [name], kind: .fixed, value: value)
    }

    /// - Parameter set: Gets a result of `parse` or of `read`.
    static func text(
        _ name: StaticString, parse: @escaping Parser,
        get read: @escaping @Sendable (ServerContext) -> String,
        set: @escaping @Sendable (ServerContext, String) -> Void
    ) -> Self {
        Self(names: [name], kind: .variable(parse: parse, set: set), value: read)
    }

    static func flag(
        _ name: StaticString, get read: @escaping @Sendable (ServerContext) -> Bool,
        set: @escaping @Sendable (ServerContext, Bool) -> Void
    ) -> Self {
        let parse: Parser = { (text: String) throws(ParameterError) -> String in
            guard let isOn = try? BooleanText.value(text) else {
                throw ParameterError("argument must be 'yes' or 'no'")
            }
            return isOn ? "yes" : "no"
        }
        return text(
            name, parse: parse, get: { read($0) ? "yes" : "no" }, set: { set($0, $1 == "yes") })
    }

    static func choice<Choice: CaseIterable & RawRepresentable<String> & SendableMetatype>(
        _ name: StaticString, get read: @escaping @Sendable (ServerContext) -> Choice,
        set: @escaping @Sendable (ServerContext, Choice) -> Void
    ) -> Self {
        let choices = Choice.allCases.map { $0.rawValue }
        let parse: Parser = { (text: String) throws(ParameterError) -> String in
            guard choices.contains(text.lowercased()) else {
                throw ParameterError(
                    "argument(s) must be one of the following: \(choices.joined(separator: ", "))")
            }
            return text.lowercased()
        }
        return text(
            name, parse: parse, get: { read($0).rawValue },
            set: { set($0, Choice(rawValue: $1)!) })
    }

    /// - Parameters:
    ///   - isMemory: Whether the number may have a unit, as in `64mb`.
    ///   - timeUnit: What the number counts, if it may also be written as a duration.
    ///   - inForce: What the node makes of a number that Redis accepts.
    static func number(
        _ names: [StaticString], _ range: ClosedRange<Int>, isMemory: Bool = false,
        timeUnit: DurationText.Unit? = nil,
        inForce: @escaping @Sendable (Int) -> Int = { $0 },
        get read: @escaping @Sendable (ServerContext) -> Int,
        set: @escaping @Sendable (ServerContext, Int) -> Void
    ) -> Self {
        let parse: Parser = { (text: String) throws(ParameterError) -> String in
            let number =
                isMemory ? try size(text, in: range) : try integer(text, counting: timeUnit)
            guard range.contains(number) else {
                throw ParameterError(
                    "argument must be between \(range.lowerBound) and \(range.upperBound) inclusive"
                )
            }
            return "\(inForce(number))"
        }
        return Self(
            names: names, kind: .variable(parse: parse, set: { set($0, Int($1)!) }),
            value: { "\(read($0))" })
    }

    private static func size(_ text: String, in range: ClosedRange<Int>) throws(ParameterError)
        -> Int
    {
        // It turns a command log off.
        if text == "-1", range.contains(-1) { return -1 }
        do { return try SizeText.bytes(text) } catch {
            throw ParameterError("argument must be a memory value", cause: error)
        }
    }

    private static func integer(
        _ text: String, counting timeUnit: DurationText.Unit?
    ) throws(ParameterError) -> Int {
        // Redis takes neither a plus sign nor leading zeros in an integer.
        if let integer = Int(text), "\(integer)" == text { return integer }
        let reason = "argument couldn't be parsed into an integer"
        guard let timeUnit, Int(text) == nil else { throw ParameterError(reason) }
        do { return Int(try DurationText.count(text, of: timeUnit)) } catch {
            throw ParameterError(reason, cause: error)
        }
    }
}
