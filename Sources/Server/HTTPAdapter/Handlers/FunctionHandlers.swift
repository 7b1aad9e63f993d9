// `/v1/function_libraries`: the libraries that `FUNCTION LOAD` also manages.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func listLibraries(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.listQuery("consistency")
        let libraries = reading.view.state.functions.libraries.elements
        let page = try request.page(of: libraries) { PageKey($0.name) }
        let document = LibraryListDocument(
            libraries: page.items.map { LibraryDocument($0) }, next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getLibrary(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        let library = try library(named: request.parameter("name"), in: reading)
        var document = LibraryDocument(library)
        document.code = String(decoding: library.code, as: UTF8.self)
        return try reply(document, from: reading, taggedBy: library.revision)
    }

    func setLibrary(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let body = try request.json(LibraryRequestDocument.self)
        let name = try request.name(repeatedAs: body.name)
        let code = Array(body.code.utf8)
        return try await service.setLibrary(named: name, to: code).replying { outcome in
            let reading = localReading
            let library = try library(named: name, in: reading)
            var document = LibraryDocument(library)
            document.code = String(decoding: library.code, as: UTF8.self)
            document.pending_node_ids = outcome.pendingIDs
            return try reply(
                document, status: outcome.count > 0 ? 201 : 200, from: reading,
                taggedBy: library.revision,
                headers: [("Location", "/v1/function_libraries/\(name)")])
        }
    }

    func deleteLibrary(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let name = request.parameter("name")
        return try await service.deleteLibrary(named: name).replying(revocation)
    }

    func restoreFunctions(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let backup = try request.json(FunctionRestoreRequestDocument.self).snapshot.restoredState
        return try await service.restoreFunctions(of: backup).replying(revocation)
    }

    private func library(
        named name: String, in reading: Reading
    ) throws(Problem) -> FunctionLibrary {
        guard let library = reading.view.state.functions.libraries[name] else {
            throw problem(.unknownLibrary(name))
        }
        return library
    }
}
