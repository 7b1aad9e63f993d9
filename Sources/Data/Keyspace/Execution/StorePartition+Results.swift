import RESPCodec

extension StorePartition {
    /// Ends a command that stores its result, such as `ZUNIONSTORE`. It replaces the key at a
    /// position and answers with the count, unless memory or disk have no room for the value.
    ///
    /// - Parameter value: With nil, the key is removed, and that is propagated.
    /// - Returns: The new entry, for which the caller must propagate an effect.
    mutating func storeResult(
        _ value: StoredValue?, count: Int, _ call: KeyspaceCall, at position: Int,
        into reply: inout ReplyWriter
    ) -> Entry? {
        let old = find(call, position).entry
        guard let value else {
            if let old { remove(old) }
            reply.integer(0)
            return nil
        }
        guard admitGrowth(value.byteCount, call, into: &reply) else { return nil }
        reply.integer(count)
        return put(value, of: call.arguments[position], in: call.slot)
    }
}
