import CNumbers
import RESPCodec

/// The arguments of `GEOSEARCH` and its older forms, and the search that they ask for.
struct GeoSearch {
    enum Form {
        case radius, radiusByMember, search, searchAndStore

        /// The position of the key that is searched.
        var source: Int { self == .searchAndStore ? 2 : 1 }
        fileprivate var namesAreaByOptions: Bool { self == .search || self == .searchAndStore }
    }

    struct Match {
        let member: ScoredMember
        /// From the centre, in the unit of the request.
        var distance: Double
    }

    private enum Order { case ascending, descending }

    private let call: KeyspaceCall
    private let form: Form
    private let set: SortedSet
    /// Nil also if the centre is a member of a missing key.
    private var centre: GeoPoint?
    private var isFromMember = false
    private var shape: GeoShape?
    private var order: Order?
    private var count: Int?
    private var takesAny = false
    private(set) var includesDistance = false
    private(set) var includesHash = false
    private(set) var includesPoint = false
    /// The position of the key that gets the result.
    private(set) var destination: Int?
    private(set) var storesDistance = false

    /// Writes the error and is nil when the arguments are wrong.
    init?(_ call: KeyspaceCall, _ form: Form, in set: SortedSet, into reply: inout ReplyWriter) {
        (self.call, self.form, self.set) = (call, form, set)
        if form == .searchAndStore { destination = 1 }
        guard var position = readFixedArguments(into: &reply) else { return nil }
        while position < call.arguments.count {
            guard let count = readOption(at: position, into: &reply) else { return nil }
            position += count
        }
        if let conflict {
            reply.error(text: "ERR \(conflict)")
            return nil
        }
    }

    /// The members in the area, in the order of the reply.
    var matches: [Match] {
        guard let centre, let shape else { return [] }
        let area = GeoArea(centre: centre, shape: shape)
        let enough = takesAny ? count ?? .max : .max
        var matches: [Match] = []
        for cell in area.cells where matches.count < enough {
            let ranks = set.ranks(
                from: SortedSetBound(score: cell.scores.lowerBound, isBehindEqual: false),
                to: SortedSetBound(score: cell.scores.upperBound, isBehindEqual: false))
            set.visit(ranks) { member in
                if let distance = area.distance(to: GeoPoint(score: member.score)) {
                    matches.append(Match(member: member, distance: distance))
                }
                return matches.count < enough
            }
        }
        switch order ?? (count != nil && !takesAny ? .ascending : nil) {
        case .ascending: matches.sort { $0.distance < $1.distance }
        case .descending: matches.sort { $0.distance > $1.distance }
        case nil: break
        }
        return matches.prefix(count ?? .max).map {
            Match(member: $0.member, distance: $0.distance / shape.metresPerUnit)
        }
    }

    // MARK: Arguments

    /// Returns the position of the first option.
    private mutating func readFixedArguments(into reply: inout ReplyWriter) -> Int? {
        switch form {
        case .search, .searchAndStore: return form.source + 1
        case .radius:
            return readPoint(at: 2, into: &reply) && readCircle(at: 4, into: &reply) ? 6 : nil
        case .radiusByMember:
            // Redis does not read the radius if the key is missing.
            guard set.count > 0 else { return 5 }
            return readMember(at: 2, into: &reply) && readCircle(at: 3, into: &reply) ? 5 : nil
        }
    }

    /// Returns the number of arguments that the option takes, with its name.
    private mutating func readOption(at position: Int, into reply: inout ReplyWriter) -> Int? {
        let frame = call.arguments
        let next = position + 1
        func isOption(_ word: StaticString, arguments: Int = 0) -> Bool {
            position + arguments < frame.count && equalsIgnoringCase(frame[position], word)
        }
        if readFlag(frame[position]) { return 1 }
        if isOption("count", arguments: 1) { return readCount(at: next, into: &reply) ? 2 : nil }
        if form.namesAreaByOptions {
            if isOption("frommember", arguments: 1), isFromMember || centre == nil {
                return readMember(at: next, into: &reply) ? 2 : nil
            } else if isOption("fromlonlat", arguments: 2), !isFromMember {
                return readPoint(at: next, into: &reply) ? 3 : nil
            } else if isOption("byradius", arguments: 2), shape?.isBox != true {
                return readCircle(at: next, into: &reply) ? 3 : nil
            } else if isOption("bybox", arguments: 3), shape?.isBox != false {
                return readBox(at: next, into: &reply) ? 4 : nil
            }
        } else if call.command.isKeyspaceWrite,
            isOption("store", arguments: 1) || isOption("storedist", arguments: 1)
        {
            (destination, storesDistance) = (next, isOption("storedist"))
            return 2
        }
        reply.error("ERR syntax error")
        return nil
    }

    /// Returns whether the word is an option without arguments.
    private mutating func readFlag(_ word: UnsafeRawBufferPointer) -> Bool {
        if equalsIgnoringCase(word, "withdist") {
            includesDistance = true
        } else if equalsIgnoringCase(word, "withhash") {
            includesHash = true
        } else if equalsIgnoringCase(word, "withcoord") {
            includesPoint = true
        } else if equalsIgnoringCase(word, "any") {
            takesAny = true
        } else if equalsIgnoringCase(word, "asc") {
            order = .ascending
        } else if equalsIgnoringCase(word, "desc") {
            order = .descending
        } else if form == .searchAndStore, equalsIgnoringCase(word, "storedist") {
            storesDistance = true
        } else {
            return false
        }
        return true
    }

    // Each of these returns false after it has written an error.

    private mutating func readCount(at position: Int, into reply: inout ReplyWriter) -> Bool {
        guard let value = integerArgument(call.arguments[position], into: &reply) else {
            return false
        }
        guard value > 0 else { return fail("ERR COUNT must be > 0", into: &reply) }
        count = Int(value)
        return true
    }

    private mutating func readPoint(at position: Int, into reply: inout ReplyWriter) -> Bool {
        centre = pointArguments(call.arguments, at: position, into: &reply)
        return centre != nil
    }

    private mutating func readMember(at position: Int, into reply: inout ReplyWriter) -> Bool {
        isFromMember = true
        centre = set.score(of: call.arguments[position]).map(GeoPoint.init(score:))
        return centre != nil || set.count == 0
            || fail("ERR could not decode requested zset member", into: &reply)
    }

    private mutating func readCircle(at position: Int, into reply: inout ReplyWriter) -> Bool {
        guard let radius = parseDouble(call.arguments[position]) else {
            return fail("ERR need numeric radius", into: &reply)
        }
        guard radius >= 0 else { return fail("ERR radius cannot be negative", into: &reply) }
        shape = unitArgument(call.arguments[position + 1], into: &reply).map {
            GeoShape(isBox: false, halfWidth: radius, halfHeight: radius, metresPerUnit: $0)
        }
        return shape != nil
    }

    private mutating func readBox(at position: Int, into reply: inout ReplyWriter) -> Bool {
        guard let width = parseDouble(call.arguments[position]) else {
            return fail("ERR need numeric width", into: &reply)
        }
        guard let height = parseDouble(call.arguments[position + 1]) else {
            return fail("ERR need numeric height", into: &reply)
        }
        guard width >= 0, height >= 0 else {
            return fail("ERR height or width cannot be negative", into: &reply)
        }
        shape = unitArgument(call.arguments[position + 2], into: &reply).map {
            GeoShape(isBox: true, halfWidth: width / 2, halfHeight: height / 2, metresPerUnit: $0)
        }
        return shape != nil
    }

    /// The error for options that are missing or do not go together.
    private var conflict: String? {
        var name: String { String(decoding: call.arguments[0], as: UTF8.self) }
        if destination != nil, includesDistance || includesHash || includesPoint {
            let subject = form == .searchAndStore ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS"
            return "\(subject) is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
        }
        if form.namesAreaByOptions, centre == nil, !isFromMember {
            return "exactly one of FROMMEMBER or FROMLONLAT can be specified for \(name)"
        }
        if form.namesAreaByOptions, shape == nil {
            return "exactly one of BYRADIUS and BYBOX can be specified for \(name)"
        }
        if takesAny, count == nil { return "the ANY argument requires COUNT argument" }
        return isDestinationDeclared ? nil : "syntax error"
    }

    /// Routing and access control see only the key behind the first `STORE` and the first
    /// `STOREDIST`. Another key could be in another slot, or forbidden.
    private var isDestinationDeclared: Bool {
        guard let destination, !form.namesAreaByOptions else { return true }
        let frame = call.arguments
        let keys = CommandTable.standard[call.command].keyPositions(in: frame) ?? []
        return keys.dropFirst().contains { frame[$0].elementsEqual(frame[destination]) }
    }
}

private func fail(_ error: StaticString, into reply: inout ReplyWriter) -> Bool {
    reply.error(error)
    return false
}

/// Reads a longitude and a latitude; writes the error and returns nil when they are no point.
func pointArguments(_ frame: CommandFrame, at position: Int, into reply: inout ReplyWriter)
    -> GeoPoint?
{
    guard let longitude = doubleArgument(frame[position], into: &reply),
        let latitude = doubleArgument(frame[position + 1], into: &reply)
    else { return nil }
    guard GeoPoint.longitudes.contains(longitude), GeoPoint.latitudes.contains(latitude) else {
        let pair = [longitude, latitude].map { value in
            String(unsafeUninitializedCapacity: Int(EMBER_FIXED_BYTES)) {
                ember_write_six_places(value, $0.baseAddress)
            }
        }
        reply.error(text: "ERR invalid longitude,latitude pair \(pair[0]),\(pair[1])")
        return nil
    }
    return GeoPoint(longitude: longitude, latitude: latitude)
}

/// The metres in a unit; writes the error and returns nil when the unit is unknown.
func unitArgument(_ word: UnsafeRawBufferPointer, into reply: inout ReplyWriter) -> Double? {
    if equalsIgnoringCase(word, "m") { return 1 }
    if equalsIgnoringCase(word, "km") { return 1_000 }
    if equalsIgnoringCase(word, "ft") { return 0.3048 }
    if equalsIgnoringCase(word, "mi") { return 1_609.34 }
    reply.error("ERR unsupported unit provided. please use M, KM, FT, MI")
    return nil
}
