import Foundation
import TestKit
import Testing

/// Refuses changes of the contract that break clients of the stable operations.
struct CompatibilityTests {
    private static let fixtures = "Tests/System/Compatibility"

    @Test func `the contract keeps every promise of every release`() throws {
        let present = Baseline(try Contract.load())
        let names = try FileManager.default.contentsOfDirectory(
            atPath: Repository.url(Self.fixtures).path)
        // A directory that is named after a commit has only stored data.
        let releases = names.filter { $0.first?.isNumber == true && $0.contains(".") }
        #expect(releases.contains("0.8.0"))
        for release in releases {
            let frozen = try Contract(reading: "\(Self.fixtures)/\(release)/openapi.json")
            let breaks = Baseline(frozen).breaks(in: present)
            #expect(breaks == [], "this breaks clients of \(release); see .github/RELEASING.md")
        }
    }

    @Test func `the baseline of the real contract has its fields and roles`() throws {
        let baseline = Baseline(try Contract.load())
        #expect(baseline.locations["out Node > zone"]?["type"] == .string("string"))
        #expect(baseline.locations["GET /v1/topology"]?["role"] == .string("viewer"))
        let reply = baseline.locations["out POST /v1/failovers 202 > application/json"]
        #expect(reply?["type"] == .string("OperationOrDryRun"))
        #expect(baseline.locations["GET /v1/raft"] == nil, "it is beta")
    }

    // MARK: The checker itself

    private static let sample = """
        {"paths": {"/v1/things": {"post": {"operationId": "make", "x-ember-role": "operator",
          "parameters": [{"$ref": "#/components/parameters/Size"}],
          "requestBody": {"content": {"application/json":
            {"schema": {"$ref": "#/components/schemas/Order"}}}},
          "responses": {"404": {}, "200": {"headers": {"ETag": {}}, "content": {"application/json":
            {"schema": {"oneOf": [{"type": "string"}, {"$ref": "#/components/schemas/Thing"}]}}}}}
        }}, "/v1/drafts": {"get": {"operationId": "peek", "x-stability": "beta"}}},
        "components": {
          "parameters": {"Size": {"name": "size", "in": "query", "required": false,
            "schema": {"type": "integer", "minimum": 1, "maximum": 10, "default": 5}}},
          "schemas": {
            "Order": {"type": "object", "required": ["name"], "properties": {
              "name": {"type": "string", "maxLength": 8, "pattern": "^a"},
              "hint": {"x-stability": "beta", "type": "boolean"},
              "note": {"nullable": true, "type": "string"},
              "mode": {"type": "string", "enum": ["fast", "safe"]}}},
            "Thing": {"type": "object", "required": ["id"], "properties": {
              "id": {"type": "integer", "format": "int64"},
              "parts": {"type": "array", "items": {"allOf": [
                {"$ref": "#/components/schemas/Thing"}]}},
              "inner": {"x-stability": "beta", "properties": {"depth": {"type": "number"},
                "kind": {"x-extensible-enum": ["p"]}}, "required": ["depth"]},
              "state": {"type": "string", "x-extensible-enum": ["new", "old"]}}}}}}
        """

    private func breaks(replacing old: String, with new: String) throws -> [String] {
        try #require(Self.sample.contains(old))
        func baseline(_ text: String) throws -> Baseline {
            Baseline(try Contract(bytes: Array(text.utf8)))
        }
        return try baseline(Self.sample).breaks(in: baseline(Self.sample.replacing(old, with: new)))
    }

    @Test(arguments: [
        ("/v1/things", "/v1/items", "POST /v1/things: was removed"),
        (#""make""#, #""create""#, #"id was "make""#),
        (#""operator""#, #""admin""#, #"role was "operator", is "admin""#),
        (#""404": {}, "#, "", "404 was removed from statuses"),
        (#""ETag": {}"#, "", #""ETag" was removed from headers"#),
        (#""size""#, #""count""#, "query:size: was removed"),
        (#""required": false"#, #""required": true"#, "query:size: required was absent"),
        (
            #""parameters": ["#,
            #""parameters": [{"name": "x", "in": "header", "required": true},"#,
            "header:x: is new and required"
        ),
        (#""requestBody": {"#, #""requestBody": {"required": true,"#, "json: required was absent"),
        (#""minimum": 1"#, #""minimum": 2"#, "minimum was 1, is 2"),
        (#""maximum": 10"#, #""maximum": 9"#, "maximum was 10, is 9"),
        (#""default": 5"#, #""default": 6"#, "default was 5, is 6"),
        (#""maxLength": 8"#, #""maxLength": 8, "minLength": 1"#, "minLength was absent"),
        ("^a", "^ab", "in Order > name: pattern"),
        (#"["name"]"#, #"["name", "note"]"#, "in Order > note: required was absent"),
        (
            #"["name"], "properties": {"#, #"["name", "x"], "properties": {"x": {},"#,
            "in Order > x: is new and required"
        ),
        (#"["name"],"#, #"["name"], "additionalProperties": false,"#, "in Order: closed"),
        (#""nullable": true, "#, "", "in Order > note: nullable was true"),
        (#""nullable": true"#, #""nullable": true, "enum": ["x"]"#, "enum was absent"),
        (#""fast", "#, "", #"in Order > mode: "fast" was removed from enum"#),
        (#""new", "#, "", #"out Thing > state: "new" was removed from enum"#),
        (#""state""#, #""phase""#, "out Thing > state: was removed"),
        (#"["id"]"#, "[]", "out Thing > id: required was true"),
        (#""int64""#, #""int64", "nullable": true"#, "out Thing > id: nullable was absent"),
        (#""int64""#, #""int32""#, "out Thing > id: format"),
        (#""type": "array""#, #""type": "object""#, "out Thing > parts: type"),
        (#"{"allOf""#, #"{"nullable": true, "allOf""#, "out Thing > parts > []: nullable"),
        (#"{"type": "string"}, "#, "", "|string: was removed"),
        (#""make","#, #""make", "x-stability": "beta","#, "POST /v1/things: was removed"),
        (#""note": {"#, #""note": {"x-stability": "beta", "#, "in Order > note: was removed"),
        (#""state": {"#, #""state": {"x-stability": "beta", "#, "state: beta was absent"),
        (#""make","#, #""make", "tags": ["tools"],"#, "tag was null"),
        (#""oneOf": ["#, #""oneOf": [{"type": "null"}, "#, "alternatives was 2, is 3"),
        (#""number""#, #""string""#, "out Thing > inner > depth: type"),
        (#""depth": {"#, #""height": {"#, "out Thing > inner > depth: was removed"),
    ])
    func `a break is refused`(old: String, new: String, message: String) throws {
        let found = try breaks(replacing: old, with: new)
        #expect(found.contains { $0.contains(message) }, "\(found)")
    }

    @Test(arguments: [
        (
            #""paths": {"#,
            #""paths": {"/v1/new": {"get": {"operationId": "new", "parameters": "#
                + #"[{"name": "x", "in": "query", "required": true}]}},"#
        ),
        (#""operator""#, #""viewer""#), (#""404": {}"#, #""404": {}, "409": {}"#),
        (#""parameters": ["#, #""parameters": [{"name": "x", "in": "query"},"#),
        (#""minimum": 1, "maximum": 10"#, #""maximum": 20"#), (#", "pattern": "^a""#, ""),
        (#"["name"]"#, "[]"), (#""fast""#, #""fast", "slow""#), (#""new""#, #""new", "gone""#),
        (#""note":"#, #""more": {"required": ["x"], "properties": {"x": {}}}, "note":"#),
        (#"["id"], "properties": {"#, #"["id", "x"], "properties": {"x": {},"#),
        (#""int64""#, #""int64", "description": "Its number.""#),
    ])
    func `an addition passes`(old: String, new: String) throws {
        #expect(try breaks(replacing: old, with: new) == [])
    }

    @Test(arguments: [
        ("/v1/drafts", "/v1/sketches"), (#""boolean""#, #""string""#), (#""hint""#, #""clue""#),
        (#""inner""#, #""nested""#), (#""kind""#, #""sort""#), (#"["p"]"#, #"["q"]"#),
        (#""x-stability": "beta""#, #""x-stability": "stable""#),
    ])
    func `a change of what is beta passes`(old: String, new: String) throws {
        #expect(try breaks(replacing: old, with: new) == [])
    }
}
