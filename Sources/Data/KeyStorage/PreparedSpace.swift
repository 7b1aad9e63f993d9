@_spi(Mutants) import EmberCluster

/// The zeros behind the records of the last segment (see "Records overwrite zeros" in
/// KeyStorage/DESIGN.md). A flush of records that replace them changes no size and allocates no
/// block, so the file system commits no metadata.
struct PreparedSpace: Sendable {
    /// From this level on, every member takes a tail of zeros for the end of a segment.
    static let level = FeatureLevel.eighth
    /// Pages of one write of zeros, at most.
    private static let piecePageLimit = 16

    /// The size of the file; 0 if it has got no zeros.
    private(set) var end = 0
    private let stepByteLimit: Int
    private let pageByteCount: Int
    /// It grows with the bytes of small flushes, so a node that writes little prepares little.
    private var stepByteCount = 0
    /// The rest of the current step.
    private var dueByteCount = 0
    private var pieceByteCount: Int

    init(_ settings: AppendOnlyLogSettings) {
        stepByteLimit = settings.preparedByteLimit
        pageByteCount = settings.pageByteCount
        pieceByteCount = settings.pageByteCount
    }

    /// Plans a step if the zeros will not last for two more flushes like this one.
    ///
    /// - Parameter recordEnd: Where the records of the last segment end.
    mutating func noteFlush(of byteCount: Int, endingAt recordEnd: Int) {
        dueByteCount = 0
        // Writing so many bytes twice costs more than the metadata does.
        guard byteCount <= stepByteLimit / 4 else {
            stepByteCount /= 2
            return
        }
        stepByteCount = min(stepByteLimit, stepByteCount + byteCount)
        guard end - recordEnd < 2 * byteCount, stepByteCount >= max(pageByteCount, 4 * byteCount)
        else { return }
        dueByteCount = stepByteCount
        // Linux caches a large write in one large folio, and later counts all of it as dirty for
        // each small record. So a piece is about as large as a flush.
        pieceByteCount = pageByteCount
        while pieceByteCount < min(byteCount, Self.piecePageLimit * pageByteCount) {
            pieceByteCount *= 2
        }
    }

    /// The next bytes to fill with zeros; nil if none are due. They follow all records.
    ///
    /// - Parameter limit: The size at which the segment is closed.
    mutating func takePiece(behind recordEnd: Int, upTo limit: Int) -> Range<Int>? {
        var start = max(end, recordEnd)
        if Mutant.zerosOverwriteRecords.isPlanted, end > 0 { start = end }
        guard dueByteCount > 0, start < limit else { return nil }
        end = min(limit, (start / pieceByteCount + 1) * pieceByteCount)
        dueByteCount -= end - start
        return start..<end
    }

    /// The file ends with its records now.
    mutating func reset() {
        end = 0
        dueByteCount = 0
    }
}
