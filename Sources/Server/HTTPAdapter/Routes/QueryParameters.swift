// Reads the query, the path and the body of a request. An unknown parameter is refused, because a
// misspelt `dry_run` would otherwise make the change.

internal import APIDocuments
internal import EmberCluster
package import HTTPServer
internal import JSONCoding

/// The query of a request, read by name and type. Every misuse is a 400 that names the parameter.
package struct QueryParameters: Sendable {
    private let items: [HTTPRequest.QueryItem]

    /// Does not check the names: see `HTTPRequest.query`.
    init(_ items: [HTTPRequest.QueryItem]) {
        self.items = items
    }

    package func bytes(_ name: String) -> [UInt8]? {
        items.first { $0.name == name }.map { $0.value ?? [] }
    }

    package func text(_ name: String) throws(Problem) -> String? {
        guard let bytes = bytes(name) else { return nil }
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw Problem(parameter: name, "must be UTF-8")
        }
        return text
    }

    /// A decimal integer in `range`.
    package func integer<I: FixedWidthInteger & Sendable>(
        _ name: String, in range: ClosedRange<I>
    ) throws(Problem) -> I? {
        guard let text = try text(name) else { return nil }
        guard let value = I(decimal: text), range.contains(value) else {
            throw Problem(
                parameter: name,
                "must be an integer from \(range.lowerBound) to \(range.upperBound)")
        }
        return value
    }

    /// `?name` without a value is true, and absence is false.
    package func flag(_ name: String) throws(Problem) -> Bool {
        guard let text = try text(name) else { return false }
        return text.isEmpty ? true : try text.flag(at: name)
    }

    /// A duration in `range`, such as `250ms` or `1m30s`.
    package func duration(
        _ name: String, in range: ClosedRange<Duration>
    ) throws(Problem) -> Duration? {
        try text(name)?.duration(in: range, at: name)
    }

    /// One of the raw values of an enum.
    package func choice<Choice: CaseIterable & RawRepresentable<String>>(
        _ name: String, of type: Choice.Type
    ) throws(Problem) -> Choice? {
        try text(name)?.choice(\Choice.rawValue, at: name)
    }
}

extension HTTPRequest {
    /// The query, if it has no other parameters than `allowed` and none twice.
    package func query(_ allowed: String...) throws(Problem) -> QueryParameters {
        try query(allowing: allowed)
    }

    func query(allowing allowed: [String]) throws(Problem) -> QueryParameters {
        let allowed = method.isRead ? allowed : allowed + ["dry_run", "override"]
        var fieldErrors: [FieldErrorDocument] = []
        var seen: Set<String> = []
        for item in queryItems {
            if !allowed.contains(item.name) {
                let known = allowed.isEmpty ? "none" : allowed.joined(separator: ", ")
                fieldErrors.append(
                    FieldErrorDocument(
                        parameter: item.name.excerpt(), code: "unknown_parameter",
                        message: "is not a parameter of this endpoint; valid parameters: \(known)"))
            } else if !seen.insert(item.name).inserted {
                fieldErrors.append(
                    FieldErrorDocument(
                        parameter: item.name, code: "duplicate_parameter",
                        message: "must not be repeated"))
            }
        }
        guard fieldErrors.isEmpty else {
            let detail = fieldErrors.abridged { "\($0.parameter ?? ""): \($0.message)" }
            var problem = Problem(.invalidArgument, detail.joined(separator: "; "))
            problem.fieldErrors = Array(fieldErrors.prefix(ErrorLimits.listLength))
            throw problem
        }
        return QueryParameters(queryItems)
    }

    /// Returns the text in a placeholder of the path's template.
    /// - Precondition: the template has that name.
    package func parameter(_ name: String) -> String {
        guard let value = parameters[name] else {
            preconditionFailure("the route has no parameter \(name)")
        }
        return value
    }

    /// The body as `T`. Absence is a problem of its own.
    ///
    /// Many clients expect that `null` in a `PATCH` resets a field, but a decoder takes it for a
    /// missing field. So a `PATCH` with `null` is refused, instead of doing nothing.
    ///
    /// - Parameter nullable: The start of the JSON pointers at which `null` has a meaning.
    package func json<T: Decodable>(_ type: T.Type, nullable: String? = nil) throws(Problem) -> T {
        let document = try decodeBody(as: type)
        guard method == .patch else { return document }
        for pointer in try decodeBody(as: NullFields.self).pointers {
            if let nullable, pointer.hasPrefix(nullable) { continue }
            throw Problem(fault: "must not be null; omit it to keep the current value", at: pointer)
        }
        return document
    }

    private func decodeBody<T: Decodable>(as type: T.Type) throws(Problem) -> T {
        guard !body.isEmpty else { throw Problem(.invalidArgument, "A JSON body is required.") }
        do {
            // The server has bounded the body already.
            return try JSONReader.read(type, from: body, sizeLimit: body.count)
        } catch {
            throw Problem(error)
        }
    }
}

/// The fields of a JSON value that are `null`, also in nested objects.
private struct NullFields: Decodable {
    let pointers: [String]

    init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        // This fails for values that are not objects.
        let fields = (try? value.decode([String: NullFields].self)) ?? [:]
        let nested = fields.flatMap { name, field in field.pointers.map { "/\(name)\($0)" } }
        pointers = value.decodeNil() ? [""] : nested.sorted()
    }
}

extension FixedWidthInteger {
    /// Accepts only digits, without a sign or leading zeros, so that each number has one spelling.
    package init?(decimal text: some StringProtocol) {
        guard !text.isEmpty, text.utf8.allSatisfy({ (0x30...0x39).contains($0) }),
            text.utf8.first != 0x30 || text.utf8.count == 1
        else { return nil }
        self.init(text)
    }
}
