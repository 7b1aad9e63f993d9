/// An optional field that is written as `null` when it has no value.
///
/// A plain `Optional` property is left out of the JSON when it is nil; a property marked
/// `@Nullable` is always there. Schemas list the former as not required and the latter as required
/// and nullable. Reading accepts `null` and absence alike for both.
@propertyWrapper
public struct Nullable<Wrapped: Codable>: Codable {
    /// The value is on the heap. A document with several optional documents in it would else have
    /// kilobytes, and copying those is most of the code of its users.
    fileprivate enum Storage {
        case null
        indirect case value(Wrapped)
    }

    private var storage = Storage.null

    /// Nil is `null` in the JSON.
    public var wrappedValue: Wrapped? {
        get { if case .value(let value) = storage { value } else { nil } }
        set { storage = newValue.map(Storage.value) ?? .null }
    }

    /// Swift calls this for the default value of a property.
    public init(wrappedValue: Wrapped?) {
        self.wrappedValue = wrappedValue
    }

    /// Reads `null` as nil.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        self.wrappedValue = container.decodeNil() ? nil : try container.decode(Wrapped.self)
    }

    /// Writes nil as `null`.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        if let wrappedValue {
            try container.encode(wrappedValue)
        } else {
            try container.encodeNil()
        }
    }
}

extension Nullable.Storage: Equatable where Wrapped: Equatable {}
extension Nullable.Storage: Hashable where Wrapped: Hashable {}
extension Nullable.Storage: Sendable where Wrapped: Sendable {}
extension Nullable: Equatable where Wrapped: Equatable {}
extension Nullable: Hashable where Wrapped: Hashable {}
extension Nullable: Sendable where Wrapped: Sendable {}

extension KeyedDecodingContainer {
    /// Chosen by synthesised `Codable` code for `@Nullable` properties, so that absence is nil.
    public func decode<T>(_ type: Nullable<T>.Type, forKey key: Key) throws -> Nullable<T> {
        try decodeIfPresent(type, forKey: key) ?? Nullable(wrappedValue: nil)
    }
}
