import DequeModule
import EmberCluster

/// The waiters of one key, in the order of their tickets. A waiter is added in constant time, and
/// removed in logarithmic time.
final class WaitQueue {
    /// Refers to the bytes of a request for a lookup, and to those of the queue in the table.
    struct Key: Hashable {
        let bytes: UnsafeRawBufferPointer
        /// The partition's hash of the bytes.
        let hash: UInt32

        func hash(into hasher: inout Hasher) { hasher.combine(hash) }

        static func == (left: Key, right: Key) -> Bool {
            left.hash == right.hash && left.bytes.elementsEqual(right.bytes)
        }
    }

    struct Member {
        let ticket: UInt64
        /// The position of the key in the waiter's request.
        let position: Int
        /// Nil when the waiter has left.
        var waiter: Waiter?
    }

    let key: Key
    /// Whether the queue is in ``Waiters/ready``.
    var isReady = false
    private(set) var count = 0
    /// The number of waiters for a stream.
    private(set) var streamCount = 0
    /// The first one has not left.
    private var members = Deque<Member>()

    init(_ key: Key) {
        let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: key.bytes.count, alignment: 1)
        copy.copyMemory(from: key.bytes)
        self.key = Key(bytes: UnsafeRawBufferPointer(copy), hash: key.hash)
    }

    deinit { key.bytes.deallocate() }

    /// A request that names the key twice gets one place.
    func append(_ waiter: Waiter, _ request: Waiter.Request, position: Int) {
        guard members.last?.ticket != request.ticket else { return }
        members.append(Member(ticket: request.ticket, position: position, waiter: waiter))
        count += 1
        if request.type == .stream { streamCount += 1 }
    }

    /// Does nothing if the request has left already.
    func remove(_ request: Waiter.Request) {
        let index = index(from: request.ticket)
        guard index < members.count, members[index].ticket == request.ticket,
            members[index].waiter.take() != nil
        else { return }
        count -= 1
        if request.type == .stream { streamCount -= 1 }
        if members.count > 2 * count { members = members.filter { $0.waiter != nil } }
        while !members.isEmpty, members[0].waiter == nil { members.removeFirst() }
    }

    /// The first waiter with this ticket or a later one.
    func first(from ticket: UInt64) -> Member? {
        members[index(from: ticket)...].first { $0.waiter != nil }
    }

    func suspendAll() {
        for member in members { member.waiter?.suspendAndWake() }
    }

    private func index(from ticket: UInt64) -> Int {
        members.partitioningIndex { $0.ticket >= ticket }
    }
}
