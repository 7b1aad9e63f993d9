/// The English names of months and weekdays, in full or as three letters, in either case.
package enum CalendarNames {
    private static let months = [
        "january", "february", "march", "april", "may", "june", "july", "august", "september",
        "october", "november", "december",
    ]
    private static let weekdays = [
        "sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday",
    ]

    /// 1 for January.
    package static func month(_ name: String) -> Int? { index(of: name, in: months).map { $0 + 1 } }

    /// 0 for Sunday.
    package static func weekday(_ name: String) -> Int? { index(of: name, in: weekdays) }

    private static func index(of name: String, in names: [String]) -> Int? {
        let name = name.lowercased()
        return names.firstIndex { $0 == name || $0.prefix(3) == name }
    }
}
