import Glibc
import Synchronization

/// One line on standard error that shows how far some work is. Without a terminal it shows nothing.
///
///     copying  [=========>          ]  48%  12.0 MiB/s  ETA 9s
///
/// Any other output replaces the line. Several threads may update it.
final class ProgressBar: Sendable {
    /// A terminal gains nothing from more updates.
    private static let redrawInterval = Duration.milliseconds(80)

    private let start = ContinuousClock.now
    private let lastDraw = Mutex<ContinuousClock.Instant?>(nil)

    deinit { Terminal.clearTransientLine() }

    /// - Parameter fraction: From 0 to 1. Without it, the line shows the time that has passed.
    func show(_ label: String, fraction: Double?, details: [String] = []) {
        let now = ContinuousClock.now
        let isDue = lastDraw.withLock { last in
            if let last, now - last < Self.redrawInterval { return false }
            last = now
            return true
        }
        guard isDue else { return }
        let details = fraction == nil ? details + [Format.duration(now - start)] : details
        let columns = Terminal.size(of: STDERR_FILENO).columns
        Terminal.showTransientLine(Self.line(label, fraction, details, columns: columns))
    }

    /// Shows bytes, with the rate and the ETA that follow from the average since the start.
    func show(_ label: String, bytes: Int, of total: Int?) {
        let seconds = (ContinuousClock.now - start) / Duration.seconds(1)
        var details = [Format.bytes(bytes)]
        if seconds >= 0.2, bytes > 0 {
            let rate = Double(bytes) / seconds
            details.append(Format.bytes(Int(rate)) + "/s")
            if let total, total > bytes {
                let left = min(Double(total - bytes) / rate, 1e9)
                details.append("ETA " + Format.duration(.seconds(left.rounded(.up))))
            }
        }
        show(label, fraction: total.map { Double(bytes) / Double(max($0, 1)) }, details: details)
    }

    func clear() { Terminal.clearTransientLine() }

    /// The bar shrinks in a narrow terminal, so that the details stay visible.
    static func line(
        _ label: String, _ fraction: Double?, _ details: [String], columns: Int
    ) -> StyledText {
        let tail = details.map { "  " + $0 }.joined()
        guard let fraction, fraction.isFinite else { return "\(label, .cyan)\(tail)" }
        let share = min(max(fraction, 0), 1)
        let width = min(max(columns - label.count - tail.count - 11, 5), 24)
        let filled = Int(share * Double(width))
        let bar = String(repeating: "=", count: filled) + (filled < width ? ">" : "")
        let rest = String(repeating: " ", count: width - bar.count)
        let percent = Format.padded("\(Int(share * 100))%", to: 4)
        return "\(label, .cyan)  [\(bar, .green)\(rest)] \(percent)\(tail)"
    }
}
