/// Keeps a large value on the heap, so that what holds it stays small.
///
/// The compiler copies a struct field by field wherever it is passed, returned or thrown. For a
/// value of a kilobyte that is most of a function's code, and most of the time to compile it.
/// The value keeps its semantics: a change replaces the box.
@propertyWrapper
package struct Indirect<Value: Sendable>: Sendable {
    private final class Box: Sendable {
        let value: Value

        init(_ value: Value) {
            self.value = value
        }
    }

    private var box: Box

    package init(wrappedValue: Value) {
        box = Box(wrappedValue)
    }

    package var wrappedValue: Value {
        // Use `_read`, because a plain `get` would copy the whole value even if the caller reads
        // one field.
        _read { yield box.value }
        set { box = Box(newValue) }
    }
}

extension Indirect: Equatable where Value: Equatable {
    package static func == (left: Indirect, right: Indirect) -> Bool {
        left.wrappedValue == right.wrappedValue
    }
}
