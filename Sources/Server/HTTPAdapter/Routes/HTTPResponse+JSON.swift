// Joins the server and the JSON coder, which do not know each other.

package import HTTPServer
package import JSONCoding

extension HTTPResponse {
    /// A reply with a JSON body.
    package static func json(
        _ value: some Encodable, status: Int = 200, etag: String? = nil
    ) throws(JSONWriteError) -> HTTPResponse {
        HTTPResponse(
            status: status, contentType: "application/json", etag: etag,
            body: try JSONWriter.write(value))
    }
}
