// The files that the program carries: the contract, its reference for a browser, and the console.

import APIDocuments
import CStaticFiles
import HTTPServer
import HostSystem

extension ControlHandlers {
    func getIndex(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let isBrowser = request.acceptedType(of: ["application/json", "text/html"]) == "text/html"
        let index = IndexDocument(docs: "/docs", openapi: "/openapi.json", cluster: "/v1/cluster")
        var response = Self.document(index, status: 200)
        if isBrowser { response = try staticFile("console/index.html", for: request) }
        response.headers.append(("Vary", "Accept"))
        return response
    }

    func getConsoleFile(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        try staticFile("console/" + request.parameter("file"), for: request)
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
            throw Problem(.notFound, "File not found.")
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

    /// By the extension of a file's name.
    private static let mediaTypes: [Substring: String] = [
        "json": "application/json", "html": "text/html; charset=utf-8",
        "css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "svg": "image/svg+xml",
    ]

    /// The replies, by the names in `static_files.c`. They are made when the first one is needed.
    private static let staticFiles: [String: HTTPResponse] = {
        var replies: [String: HTTPResponse] = [:]
        for index in 0..<ember_static_file_count {
            let file = ember_static_file_at(index)
            let name = String(cString: file.name)
            guard let type = name.split(separator: ".").last.flatMap({ mediaTypes[$0] }) else {
                preconditionFailure("\(name) has no media type")
            }
            var count = 0
            while file.text[count] != 0 { count += 1 }
            let body = ByteBlock(constant: UnsafeRawPointer(file.text), count: count)
            replies[name] = HTTPResponse(
                status: 200, contentType: type,
                etag: EntityTag(revision: 1, of: nil, body: body).description,
                headers: pageHeaders, body: body)
        }
        return replies
    }()
}
