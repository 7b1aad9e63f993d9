/// An error must not grow with the input that causes it.
package enum ErrorLimits {
    /// The most entries in a list of errors. More would not fit on a screen.
    package static let listLength = 20
    /// The most code points of quoted input. Every valid name is shorter.
    package static let excerptLength = 128
}

extension StringProtocol {
    /// Input as an error message quotes it: shortened and escaped.
    package func excerpt(limit: Int = ErrorLimits.excerptLength) -> String {
        shortened(to: limit).escapingControls
    }

    /// The text, cut with `...` after `limit` code points. Characters are not counted, because one
    /// character can be of any length.
    package func shortened(to limit: Int) -> String {
        let kept = String(String.UnicodeScalarView(unicodeScalars.prefix(limit)))
        return kept.utf8.count < utf8.count ? kept + "..." : kept
    }
}

extension Collection {
    /// The messages of the first entries, and a last line that counts the others.
    package func abridged(_ message: (Element) -> String) -> [String] {
        let omitted = count - ErrorLimits.listLength
        return prefix(ErrorLimits.listLength).map(message)
            + (omitted > 0 ? ["and \(omitted) more"] : [])
    }

    /// The first entries, and the first one of every other kind, because programs act on kinds.
    package func abridged(keepingEach kind: (Element) -> some Hashable) -> [Element] {
        var kinds = Set(prefix(ErrorLimits.listLength).map(kind))
        return prefix(ErrorLimits.listLength)
            + dropFirst(ErrorLimits.listLength).filter { kinds.insert(kind($0)).inserted }
    }
}
