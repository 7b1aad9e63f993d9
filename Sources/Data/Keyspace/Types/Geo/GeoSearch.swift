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

    init(_ call: KeyspaceCall, _ form: Form, in set: SortedSet) throws(ArgumentError) {
        self.call = call
        self.form = form
        self.set = set
        if form == .searchAndStore { destination = 1 }
        var position = try readFixedArguments()
        while position < call.arguments.count { position += try readOption(at: position) }
        if let conflict { throw ArgumentError("ERR \(conflict)") }
    }

    /// The members in the area, in the order of the reply.
    var matches: [Match] {
        guard let centre, let shape else { return [] }
        let area = GeoArea(centre: centre, shape: shape)
        let enough = takesAny ? count ?? .max : .max
        var matches: [Match] = []
        matches.reserveCapacity(min(set.count, 32))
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
        matches.removeLast(max(0, matches.count - (count ?? .max)))
        for index in matches.indices { matches[index].distance /= shape.metresPerUnit }
        return matches
    }

    // MARK: Arguments

    /// Returns the position of the first option.
    private mutating func readFixedArguments() throws(ArgumentError) -> Int {
        switch form {
        case .search, .searchAndStore: return form.source + 1
        case .radius:
            centre = try pointArguments(call.arguments, at: 2)
            try readCircle(at: 4)
            return 6
        case .radiusByMember:
            // Redis does not read the radius if the key is missing.
            guard set.count > 0 else { return 5 }
            try readMember(at: 2)
            try readCircle(at: 3)
            return 5
        }
    }

    /// Returns the number of arguments that the option takes, with its name.
    private mutating func readOption(at position: Int) throws(ArgumentError) -> Int {
        let frame = call.arguments
        let next = position + 1
        func isOption(_ word: StaticString, arguments: Int = 0) -> Bool {
            position + arguments < frame.count && equalsIgnoringCase(frame[position], word)
        }
        if readFlag(frame[position]) { return 1 }
        if isOption("count", arguments: 1) {
            try readCount(at: next)
            return 2
        }
        if form.namesAreaByOptions {
            if isOption("frommember", arguments: 1), isFromMember || centre == nil {
                try readMember(at: next)
                return 2
            } else if isOption("fromlonlat", arguments: 2), !isFromMember {
                centre = try pointArguments(frame, at: next)
                return 3
            } else if isOption("byradius", arguments: 2), shape?.isBox != true {
                try readCircle(at: next)
                return 3
            } else if isOption("bybox", arguments: 3), shape?.isBox != false {
                try readBox(at: next)
                return 4
            }
        } else if call.command.isKeyspaceWrite,
            isOption("store", arguments: 1) || isOption("storedist", arguments: 1)
        {
            destination = next
            storesDistance = isOption("storedist")
            return 2
        }
        throw .syntax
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

    private mutating func readCount(at position: Int) throws(ArgumentError) {
        let value = try integerArgument(call.arguments[position])
        guard value > 0 else { throw ArgumentError("ERR COUNT must be > 0") }
        count = Int(value)
    }

    private mutating func readMember(at position: Int) throws(ArgumentError) {
        isFromMember = true
        centre = set.score(of: call.arguments[position]).map(GeoPoint.init(score:))
        guard centre != nil || set.count == 0 else {
            throw ArgumentError("ERR could not decode requested zset member")
        }
    }

    private mutating func readCircle(at position: Int) throws(ArgumentError) {
        guard let radius = parseDouble(call.arguments[position]) else {
            throw ArgumentError("ERR need numeric radius")
        }
        guard radius >= 0 else { throw ArgumentError("ERR radius cannot be negative") }
        let unit = try unitArgument(call.arguments[position + 1])
        shape = GeoShape(isBox: false, halfWidth: radius, halfHeight: radius, metresPerUnit: unit)
    }

    private mutating func readBox(at position: Int) throws(ArgumentError) {
        guard let width = parseDouble(call.arguments[position]) else {
            throw ArgumentError("ERR need numeric width")
        }
        guard let height = parseDouble(call.arguments[position + 1]) else {
            throw ArgumentError("ERR need numeric height")
        }
        guard width >= 0, height >= 0 else {
            throw ArgumentError("ERR height or width cannot be negative")
        }
        let unit = try unitArgument(call.arguments[position + 2])
        shape = GeoShape(
            isBox: true, halfWidth: width / 2, halfHeight: height / 2, metresPerUnit: unit)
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

/// Reads a longitude and a latitude.
func pointArguments(_ frame: CommandFrame, at position: Int) throws(ArgumentError) -> GeoPoint {
    let longitude = try doubleArgument(frame[position])
    let latitude = try doubleArgument(frame[position + 1])
    guard GeoPoint.longitudes.contains(longitude), GeoPoint.latitudes.contains(latitude) else {
        let pair = [longitude, latitude].map { value in
            String(unsafeUninitializedCapacity: Int(EMBER_FIXED_BYTES)) {
                ember_write_six_places(value, $0.baseAddress)
            }
        }
        throw ArgumentError("ERR invalid longitude,latitude pair \(pair[0]),\(pair[1])")
    }
    return GeoPoint(longitude: longitude, latitude: latitude)
}

/// The metres in a unit.
func unitArgument(_ word: UnsafeRawBufferPointer) throws(ArgumentError) -> Double {
    if equalsIgnoringCase(word, "m") { return 1 }
    if equalsIgnoringCase(word, "km") { return 1_000 }
    if equalsIgnoringCase(word, "ft") { return 0.3048 }
    if equalsIgnoringCase(word, "mi") { return 1_609.34 }
    throw ArgumentError("ERR unsupported unit provided. please use M, KM, FT, MI")
}
