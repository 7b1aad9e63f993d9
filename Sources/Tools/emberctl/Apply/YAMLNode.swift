// The syntax of YAML, over the events of libyaml. `FileSchema` gives the scalars their types.

import CYAML
import EmberCluster

/// A fault in a file, and what to do about it.
struct FileError: Error, Equatable {
    /// Counts from 1.
    var line: Int
    var message: String
    var hint: String
}

/// A value of a YAML document.
struct YAMLNode: Sendable {
    enum Content: Sendable {
        /// A plain scalar has no quotes and is no block, so it may be a number, a flag or null.
        case scalar(String, isPlain: Bool)
        case sequence([YAMLNode])
        /// In the order of the file. No key comes twice.
        case mapping([(key: String, line: Int, value: YAMLNode)])
    }

    /// Counts from 1.
    var line: Int
    var content: Content

    /// Reads a text that has exactly one document.
    static func parse(_ text: String) throws(FileError) -> YAMLNode {
        try YAMLParser(text).document()
    }
}

private final class YAMLParser {
    /// The file needs five levels. The limit also bounds the recursion.
    private static let depthLimit = 16
    /// The most that all aliases together stand for, in bytes as ``size`` counts them.
    private static let aliasSizeLimit = 4 << 20
    /// The bytes that a node counts for, besides its text.
    private static let nodeSize = 64

    private struct Event {
        var type: yaml_event_type_t
        var line: Int
        var anchor: String?
        var tag: String?
        var text = ""
        var isPlain = false
    }

    /// libyaml keeps pointers to both.
    private let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
    private let input: UnsafeMutableBufferPointer<UInt8>
    private var anchors: [String: (node: YAMLNode, size: Int)] = [:]
    /// Of the nodes so far, as if each alias were written out.
    private var size = 0
    private var aliasSize = 0

    init(_ text: String) {
        // An empty buffer may have no address.
        input = .allocate(capacity: text.utf8.count + 1)
        _ = input.initialize(from: Array(text.utf8) + [0])
        let status = yaml_parser_initialize(parser)
        precondition(status == 1, "libyaml does not start")
        yaml_parser_set_input_string(parser, input.baseAddress, text.utf8.count)
    }

    deinit {
        yaml_parser_delete(parser)
        parser.deallocate()
        input.deallocate()
    }

    func document() throws(FileError) -> YAMLNode {
        // The start of the stream.
        _ = try next()
        guard try next().type == YAML_DOCUMENT_START_EVENT else {
            throw FileError(
                line: 1, message: "the file is empty",
                hint: "generate a file with 'emberctl export'")
        }
        let root = try node(try next(), depth: 1)
        // The end of the document.
        _ = try next()
        let last = try next()
        guard last.type == YAML_STREAM_END_EVENT else {
            throw FileError(
                line: last.line, message: "multiple YAML documents are not supported",
                hint: "remove the line '---', and put all sections into one document")
        }
        return root
    }

    private func node(_ event: Event, depth: Int) throws(FileError) -> YAMLNode {
        guard depth <= Self.depthLimit else {
            throw FileError(
                line: event.line,
                message: "the value is nested deeper than \(Self.depthLimit) levels",
                hint: "check the brackets and the indentation")
        }
        guard event.tag == nil else {
            throw FileError(
                line: event.line, message: "tags, which begin with '!', are not supported",
                hint: "remove the tag, or put the value in quotes")
        }
        if event.type == YAML_ALIAS_EVENT { return try alias(event) }
        let sizeBefore = size
        size += Self.nodeSize + event.text.utf8.count
        var node = YAMLNode(line: event.line, content: .scalar(event.text, isPlain: event.isPlain))
        if event.type == YAML_SEQUENCE_START_EVENT { node.content = try sequence(depth: depth) }
        if event.type == YAML_MAPPING_START_EVENT { node.content = try mapping(depth: depth) }
        // An anchor is known only after its node, so no node contains itself.
        if let anchor = event.anchor { anchors[anchor] = (node, size - sizeBefore) }
        return node
    }

    private func alias(_ event: Event) throws(FileError) -> YAMLNode {
        guard let target = anchors[event.anchor ?? ""] else {
            throw FileError(
                line: event.line, message: "the alias refers to an undefined anchor",
                hint: "define the anchor with '&', or quote a string that begins with '*'")
        }
        size += target.size
        aliasSize += target.size
        guard aliasSize <= Self.aliasSizeLimit else {
            throw FileError(
                line: event.line,
                message: "the aliases expand to more than \(Self.aliasSizeLimit >> 20) MiB",
                hint: "use fewer aliases, and do not nest them")
        }
        return target.node
    }

    private func sequence(depth: Int) throws(FileError) -> YAMLNode.Content {
        var items: [YAMLNode] = []
        while case let event = try next(), event.type != YAML_SEQUENCE_END_EVENT {
            items.append(try node(event, depth: depth + 1))
        }
        return .sequence(items)
    }

    private func mapping(depth: Int) throws(FileError) -> YAMLNode.Content {
        var entries: [(key: String, line: Int, value: YAMLNode)] = []
        var lines: [String: Int] = [:]
        while case let event = try next(), event.type != YAML_MAPPING_END_EVENT {
            let content = try node(event, depth: depth + 1).content
            guard case .scalar(let key, let isPlain) = content else {
                throw FileError(
                    line: event.line, message: "a key must be a string",
                    hint: "put the text in quotes")
            }
            if key == "<<", isPlain {
                throw FileError(
                    line: event.line, message: "the merge key '<<' is not supported",
                    hint: "use a separate alias for each key")
            }
            if let first = lines.updateValue(event.line, forKey: key) {
                throw FileError(
                    line: event.line,
                    message: "duplicate key '\(key.excerpt())', first defined on line \(first)",
                    hint: "remove one of the duplicate keys")
            }
            entries.append((key, event.line, try node(try next(), depth: depth + 1)))
        }
        return .mapping(entries)
    }

    private func next() throws(FileError) -> Event {
        var raw = yaml_event_t()
        guard yaml_parser_parse(parser, &raw) == 1 else { throw syntaxError }
        defer { yaml_event_delete(&raw) }
        func string(_ pointer: UnsafeMutablePointer<UInt8>?) -> String? {
            pointer.map { String(cString: $0) }
        }
        var event = Event(type: raw.type, line: raw.start_mark.line + 1)
        switch raw.type {
        case YAML_ALIAS_EVENT: event.anchor = string(raw.data.alias.anchor)
        case YAML_SEQUENCE_START_EVENT:
            event.anchor = string(raw.data.sequence_start.anchor)
            event.tag = string(raw.data.sequence_start.tag)
        case YAML_MAPPING_START_EVENT:
            event.anchor = string(raw.data.mapping_start.anchor)
            event.tag = string(raw.data.mapping_start.tag)
        case YAML_SCALAR_EVENT:
            let scalar = raw.data.scalar
            event.anchor = string(scalar.anchor)
            event.tag = string(scalar.tag)
            let bytes = UnsafeBufferPointer(start: scalar.value, count: scalar.length)
            event.text = String(decoding: bytes, as: UTF8.self)
            event.isPlain = scalar.style == YAML_PLAIN_SCALAR_STYLE
        default: break
        }
        return event
    }

    private var syntaxError: FileError {
        let state = parser.pointee
        var message =
            state.problem.map { String(cString: $0) } ?? "the YAML parser ran out of memory"
        // A bad character is found before the lines are counted.
        guard state.error != YAML_READER_ERROR else {
            let line = input.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") }
            return FileError(line: line + 1, message: message, hint: "remove that character")
        }
        if let context = state.context {
            message += " \(String(cString: context)) from line \(state.context_mark.line + 1)"
        }
        return FileError(
            line: state.problem_mark.line + 1, message: message,
            hint: #"indent with spaces, and put special characters in quotes, as in "&*""#)
    }
}
