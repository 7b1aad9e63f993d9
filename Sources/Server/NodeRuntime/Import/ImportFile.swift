import KeyImport
import NIOCore
import NIOPosix

/// Reads an RDB file of the data directory for an import, as fast as the keys are taken.
final class ImportFile {
    private let file: SourceFile
    private let loop: any EventLoop
    private let report: (Result<[UInt8], ImportError>) -> Void
    private var offset = 0
    private var isReading = true
    /// A piece is on its way.
    private var isBusy = false
    private var isEnded = false

    init(
        _ file: SourceFile, on loop: any EventLoop,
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

    func close() { isEnded = true }

    func readPiece() {
        guard isReading, !isBusy, !isEnded else { return }
        isBusy = true
        let (file, offset) = (file, offset)
        let bound = NIOLoopBound(self, eventLoop: loop)
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
            Result { () throws(ImportError) in try file.piece(at: offset) }
        }.whenSuccess { bound.value.take($0) }
    }

    private func take(_ piece: Result<[UInt8], ImportError>) {
        isBusy = false
        guard !isEnded else { return }
        switch piece {
        case .success(let bytes):
            offset += bytes.count
            guard !bytes.isEmpty else {
                isEnded = true
                return report(.failure(.damaged(offset: offset)))
            }
            report(.success(bytes))
            readPiece()
        case .failure(let error):
            isEnded = true
            report(.failure(error))
        }
    }
}
