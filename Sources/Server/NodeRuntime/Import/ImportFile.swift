import KeyImport
import NIOCore
import RDBFormat

/// The bytes of RDB files: a file of the data directory, or an upload.
protocol PieceSource: Sendable {
    typealias Taker = @Sendable (Result<[UInt8], ImportError>) -> Void

    /// Calls `take` on the loop with the bytes that follow those of the last call.
    func read(at offset: Int, on loop: any EventLoop, then take: @escaping Taker)
    /// Nobody waits for a piece any more.
    func close()
}

/// Reads RDB files for an import, as fast as the keys are taken.
final class ImportFile {
    private let file: any PieceSource
    private let loop: any EventLoop
    private let report: (Result<[UInt8], ImportError>) -> Void
    private var offset = 0
    private var isReading = true
    /// A piece is on its way.
    private var isBusy = false
    private var isEnded = false

    init(
        _ file: any PieceSource, on loop: any EventLoop,
        report: @escaping (Result<[UInt8], ImportError>) -> Void
    ) {
        self.file = file
        self.loop = loop
        self.report = report
    }

    func read(_ isReading: Bool) {
        self.isReading = isReading
        readPiece()
    }

    func close() {
        isEnded = true
        file.close()
    }

    func readPiece() {
        guard isReading, !isBusy, !isEnded else { return }
        isBusy = true
        let bound = NIOLoopBound(self, eventLoop: loop)
        file.read(at: offset, on: loop) { bound.value.take($0) }
    }

    private func take(_ piece: Result<[UInt8], ImportError>) {
        isBusy = false
        guard !isEnded else { return }
        switch piece {
        case .success(let bytes):
            offset += bytes.count
            guard !bytes.isEmpty else {
                isEnded = true
                return report(.failure(.rdb(.damaged(offset: offset))))
            }
            report(.success(bytes))
            readPiece()
        case .failure(let error):
            isEnded = true
            report(.failure(error))
        }
    }
}
