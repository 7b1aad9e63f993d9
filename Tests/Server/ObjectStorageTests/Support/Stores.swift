import Foundation
import KeyArchive
import ObjectStorage
import TestKit

/// The stores of the conformance suite. Each has pages of three names.
enum StoreKind: CaseIterable {
    case directory
    case directoryWithoutLinks
    case bucket

    /// Runs the body with an empty store.
    func with(_ body: (any ObjectStore) async throws -> Void) async throws {
        guard self != .bucket else {
            var settings = S3Store.Settings()
            settings.pageSize = 3
            let (url, options) = try TestBucket.location()
            return try await body(
                S3Store(url: "\(url)/\(UUID().uuidString)", options: options, settings: settings))
        }
        try await withFolder { path in
            var settings = DirectoryStore.Settings()
            settings.pageSize = 3
            settings.usesLinks = self == .directory
            try await body(DirectoryStore(path: path, settings: settings))
        }
    }
}

/// A bucket of moto. `EMBER_TEST_BUCKET=s3://…` names another, with the variables of AWS.
enum TestBucket {
    /// It ends when this process closes its input.
    private static let script = """
        import logging, sys, urllib.request as web
        from moto.server import ThreadedMotoServer
        logging.disable()
        server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
        server.start()
        url = "http://127.0.0.1:%d" % server.get_host_and_port()[1]
        web.build_opener(web.ProxyHandler({})).open(web.Request(url + "/archive", method="PUT"))
        print(url, flush=True)
        sys.stdin.read()
        """

    private static let input = Pipe()

    private static let endpoint = Result {
        let process = Process()
        let output = Pipe()
        process.executableURL = Repository.url(".build/venv-moto/bin/python3")
        process.arguments = ["-c", script]
        process.standardInput = input
        process.standardOutput = output
        try process.run()
        var line = Data()
        while line.last != 0x0A, case let more = output.fileHandleForReading.availableData {
            guard !more.isEmpty else { throw TestFailure("moto does not start; run deploy/test") }
            line += more
        }
        return String(decoding: line.dropLast(), as: UTF8.self)
    }

    static func location() throws -> (url: String, options: LocationOptions) {
        var options = LocationOptions()
        options.environment = ProcessInfo.processInfo.environment
        if let url = options.environment["EMBER_TEST_BUCKET"] { return (url, options) }
        options.endpoint = try endpoint.get()
        options.environment = ["AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"]
        return ("s3://archive", options)
    }
}

extension ObjectStore {
    /// All pages.
    func all(_ folder: String = "", after first: String? = nil) async throws -> [String] {
        var names: [String] = []
        while case let page = try await list(folder, after: names.last ?? first), !page.isEmpty {
            names += page
        }
        return names
    }

    func whole(_ name: String) async throws -> [UInt8] {
        try await read(name, from: 0, count: 64 << 20)
    }
}

/// The text of the ``ArchiveError/unavailable(_:)`` that the work must throw.
func unavailability(of work: () async throws -> Any) async throws -> String {
    do {
        throw TestFailure("no error, but \(try await work())")
    } catch ArchiveError.unavailable(let text) {
        return text
    }
}

extension TemporaryDirectory {
    /// Writes a file, and returns its path.
    @discardableResult
    func file(_ name: String, _ text: String, mode: mode_t = 0o600) throws -> String {
        try write(Array(text.utf8), to: name)
        chmod(self(name), mode)
        return self(name)
    }
}
