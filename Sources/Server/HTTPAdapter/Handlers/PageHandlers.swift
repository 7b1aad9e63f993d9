// The files that the program carries: the contract, and the reference that a browser draws from it.

import APIDocuments
import CStaticFiles
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func getIndex(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        if request.headers["Accept"]?.hasPrefix("text/html") == true {
            return HTTPResponse(status: 302, headers: [("Location", "/docs")])
        }
        return Self.document(
            IndexDocument(docs: "/docs", openapi: "/openapi.json", cluster: "/v1/cluster"),
            status: 200)
    }

    func getDocs(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        try staticFile("docs/index.html", for: request)
    }

    func getDocsFile(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        try staticFile("docs/" + request.parameter("file"), for: request)
    }

    func getOpenAPI(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        try staticFile("openapi.json", for: request)
    }

    private func staticFile(_ name: String, for request: HTTPRequest) throws(Problem)
        -> HTTPResponse
    {
        _ = try request.query()
        guard let response = Self.staticFiles[name] else {
            throw Problem(.notFound, "There is no such file.")
        }
        return response
    }

    /// Pages run only their own scripts, talk only to this node, and cannot turn text into markup.
    /// No other page may frame them.
    private static let pageHeaders: [(name: String, value: String)] = [
        (
            "Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                + "connect-src 'self'; base-uri 'none'; form-action 'none'; "
                + "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
        ),
        ("X-Content-Type-Options", "nosniff"), ("Referrer-Policy", "no-referrer"),
    ]

    /// The replies, by the names in `static_files.c`.
    private static let staticFiles: [String: HTTPResponse] = {
        var replies: [String: HTTPResponse] = [:]
        for index in 0..<ember_static_file_count {
            let file = ember_static_file_at(index)
            let body = ByteBlock(constant: file.bytes, count: file.size)
            replies[String(cString: file.name)] = HTTPResponse(
                status: 200, contentType: String(cString: file.media_type),
                etag: EntityTag(revision: 1, of: nil, body: body).description,
                headers: pageHeaders, body: body)
        }
        return replies
    }()
}
