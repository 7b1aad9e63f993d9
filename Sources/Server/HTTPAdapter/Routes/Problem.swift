// The one form of every error of the API. `HTTPErrorTable.swift` and `Problem+Refusals.swift` make
// problems of the errors of the service and of the server.

package import APIDocuments
package import EmberCluster
package import HTTPServer
internal import HostSystem
package import JSONCoding

/// A refusal as `application/problem+json` (RFC 9457) with the extensions of our contract: what
/// handlers throw.
package struct Problem: HTTPFailure, Equatable {
    package var code: ProblemCode
    /// The details of this case, in one or two sentences.
    package var detail: String
    package var isRetryable: Bool
    /// When to try again; also sent as `Retry-After`.
    package var retryAfter: Duration?
    package var revision: UInt64?
    /// Base URL of the leader's API.
    package var leader: String?
    package var fieldErrors: [FieldErrorDocument] = []
    package var blockers: [BlockerDocument] = []
    /// The operation that has not succeeded, for 424.
    @Indirect package var operation: OperationDocument?
    /// Methods that the path has, for 405.
    package var allow: String?

    package init(_ code: ProblemCode, _ detail: String) {
        self.code = code
        self.detail = detail
        self.isRetryable = code.isRetryable
    }

    /// A fault of a query parameter, a path parameter or a header field.
    package init(parameter: String, _ message: String) {
        self.init(.invalidArgument, "\(parameter): \(message)")
        fieldErrors = [
            FieldErrorDocument(parameter: parameter, code: "invalid_value", message: message)
        ]
    }

    /// The body could not be read.
    package init(_ error: JSONReadError) {
        let first = error.issues[0]
        let code: ProblemCode =
            switch first.code {
            case .malformed, .duplicateField, .tooDeep: .malformedJSON
            case .tooLarge: .payloadTooLarge
            case .unknownField, .missingField, .wrongType, .outOfRange, .invalidValue:
                .invalidArgument
            }
        self.init(code, "\(error)")
        fieldErrors = error.issues.map {
            FieldErrorDocument(pointer: $0.pointer, code: $0.code.rawValue, message: $0.message)
        }
    }
}

extension Problem {
    /// The reply that says it. `requestID` becomes `instance`.
    package func response(_ requestID: RequestID) -> HTTPResponse {
        var headers: [(name: String, value: String)] = []
        if let allow { headers.append(("Allow", allow)) }
        if code == .unauthenticated { headers.append(("WWW-Authenticate", "Bearer")) }
        if let retryAfter {
            headers.append(("Retry-After", String(retryAfter.secondsRoundedUp)))
        }
        let body: ByteBlock
        do {
            body = try JSONWriter.write(ProblemDocument(self, requestID))
        } catch {
            preconditionFailure("a problem has no JSON form: \(error)")
        }
        return HTTPResponse(
            status: code.summary.status, contentType: "application/problem+json", headers: headers,
            body: body)
    }
}

extension FieldErrorDocument {
    /// A pointer or a message may contain a name from the request.
    fileprivate var shortened: Self {
        var error = self
        error.pointer = pointer?.shortened(to: 4 * ErrorLimits.excerptLength)
        error.message = message.shortened(to: ProblemDocument.detailLimit)
        return error
    }
}

extension ProblemDocument {
    /// In code points. It has room for a full list of errors, so it cuts only quoted input.
    fileprivate static let detailLimit = 400 * ErrorLimits.listLength

    fileprivate init(_ problem: Problem, _ requestID: RequestID) {
        let summary = problem.code.summary
        self.init(
            type: problem.code.type, title: summary.title, status: summary.status,
            detail: problem.detail.shortened(to: Self.detailLimit),
            instance: "urn:ember-cluster:request:" + requestID.description,
            code: problem.code.rawValue, retryable: problem.isRetryable,
            retry_after_ms: problem.retryAfter?.wholeMilliseconds, revision: problem.revision,
            leader_url: problem.leader,
            errors: problem.fieldErrors.isEmpty ? nil : problem.fieldErrors.map(\.shortened),
            blockers: problem.blockers.isEmpty
                ? nil : problem.blockers.abridged(keepingEach: \.code),
            operation: problem.operation)
    }
}

extension Duration {
    fileprivate var secondsRoundedUp: Int64 {
        components.seconds + (components.attoseconds > 0 ? 1 : 0)
    }
}
