import RDBFormat
import RESPCodec

extension PartitionView {
    /// An effect that carries the result of a search ends at about this many bytes, or at as
    /// many as its key has.
    private static let geoEffectByteLimit = 64 << 10

    /// A score takes only basic arithmetic, which is the same everywhere. So the request is its
    /// own effect.
    mutating func geoadd(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        let options = AddOptions(frame, hasScoreOptions: false)
        let rest = frame.count - options.end
        guard rest > 0, rest % 3 == 0, !(options.onlyNew && options.onlyExisting) else {
            return reply.error("ERR syntax error")
        }
        addMembers(call, options, step: 3, into: &reply) { position throws(ArgumentError) in
            try pointArguments(frame, at: position).score
        }
    }

    mutating func geodist(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard frame.count <= 5 else { return reply.error("ERR syntax error") }
        guard let unit = frame.count == 5 ? reply.parse(try unitArgument(frame[4])) : 1,
            let set = sortedSet(call, at: 1, into: &reply)
        else { return }
        guard let start = set.score(of: frame[2]), let end = set.score(of: frame[3]) else {
            return reply.null()
        }
        reply.distance(GeoPoint(score: start).distance(to: GeoPoint(score: end)) / unit)
    }

    mutating func geohash(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        writePoints(call, into: &reply) { point, reply in
            guard let point else { return reply.null() }
            point.text.withUnsafeBytes { reply.bulk($0) }
        }
    }

    mutating func geopos(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        writePoints(call, into: &reply) { point, reply in
            if let point { reply.point(point) } else { reply.nullArray() }
        }
    }

    private mutating func writePoints(
        _ call: KeyspaceCall, into reply: inout ReplyWriter,
        _ write: (GeoPoint?, inout ReplyWriter) -> Void
    ) {
        guard let set = sortedSet(call, at: 1, into: &reply) else { return }
        reply.array(call.arguments.count - 2)
        for position in 2..<call.arguments.count {
            write(set.score(of: call.arguments[position]).map(GeoPoint.init(score:)), &reply)
        }
    }

    mutating func geosearch(
        _ call: KeyspaceCall, _ form: GeoSearch.Form, into reply: inout ReplyWriter
    ) {
        guard let set = sortedSet(call, at: form.source, into: &reply),
            let search = reply.parse(try GeoSearch(call, form, in: set))
        else { return }
        let matches = search.matches
        guard let destination = search.destination else {
            reply.array(matches.count)
            for match in matches { reply.match(match, of: search) }
            return
        }
        let effectByteCount = matches.reduce(0) { $0 + $1.member.name.count + 48 }
        guard admitEffects(effectByteCount, call, into: &reply) else { return }
        var members = matches.map {
            ScoredMember(
                $0.member.name, score: search.storesDistance ? $0.distance : $0.member.score)
        }
        members.sortAsSet()
        let name: StaticString = form == .searchAndStore ? "geosearchstore" : "georadiusstore"
        let entry = storeResult(
            .sortedSet(context, ordered: members), count: members.count, call, at: destination,
            event: (.sortedSet, name), into: &reply)
        if let entry { propagateMembers(of: entry) }
    }

    /// Sines may differ in their last bit on a replica, so the effects carry the result.
    private func propagateMembers(of entry: Entry) {
        propagate("DEL", entry.key)
        let set = SortedSet(entry)
        var rank = 0
        while rank < set.count {
            var batch: [ScoredMember] = []
            var byteCount = 0
            set.visit(rank..<set.count) { member in
                batch.append(member)
                byteCount += member.name.count + 32
                return byteCount < max(Self.geoEffectByteLimit, entry.keyCount)
                    && 2 * batch.count < CommandWriter.argumentLimit
            }
            propagate("ZADD", entry.key) { effect in
                for member in batch {
                    effect.add(score: member.score)
                    effect.add(member.name)
                }
            }
            rank += batch.count
        }
    }
}

extension ReplyWriter {
    /// With four decimal places, and a string also in RESP3.
    fileprivate mutating func distance(_ distance: Double) {
        let scaled = Int64((distance * 10_000).rounded(.toNearestOrEven))
        withUnsafeTemporaryAllocation(byteCount: 2 * decimalByteLimit, alignment: 1) { text in
            let point = writeDecimal(scaled / 10_000, to: text.baseAddress!)
            // The leading 1 keeps the zeros behind it, and the point takes its place.
            writeDecimal(10_000 + scaled % 10_000, to: text.baseAddress! + point)
            text[point] = UInt8(ascii: ".")
            bulk(UnsafeRawBufferPointer(rebasing: text[...(point + 4)]))
        }
    }

    fileprivate mutating func point(_ point: GeoPoint) {
        array(2)
        double(fixed: point.longitude)
        double(fixed: point.latitude)
    }

    fileprivate mutating func match(_ match: GeoSearch.Match, of search: GeoSearch) {
        let extras =
            (search.includesDistance ? 1 : 0) + (search.includesHash ? 1 : 0)
            + (search.includesPoint ? 1 : 0)
        if extras > 0 { array(1 + extras) }
        bulk(match.member.name)
        if search.includesDistance { distance(match.distance) }
        if search.includesHash { integer(Int64(match.member.score)) }
        if search.includesPoint { point(GeoPoint(score: match.member.score)) }
    }
}
