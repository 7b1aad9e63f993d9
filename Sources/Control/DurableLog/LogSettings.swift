/// Sizes of a log on its disk.
package struct LogSettings: Hashable, Sendable {
    /// Size at which a segment is followed by a new one. Default 8 MiB. Larger ones are dropped
    /// later and take longer to read at a start; smaller ones cost two flushes more often.
    package var segmentByteLimit: Int

    /// How many bytes of zeros are preallocated whenever the records reach the end of the segment
    /// file. Default 256 KiB, or about a thousand small writes. Their flushes need not record a new
    /// file size, which saves a third of the time of each. Higher: more is read and checked at
    /// every start. Lower: zeros are written more often.
    package var roomByteCount: Int

    package init(segmentByteLimit: Int = 8 << 20, roomByteCount: Int = 256 << 10) {
        self.segmentByteLimit = segmentByteLimit
        self.roomByteCount = roomByteCount
    }
}
