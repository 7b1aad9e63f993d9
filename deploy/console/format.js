// Numbers, times and codes as text for people. A value that is not known is a dash.

export const UNKNOWN = "–";

const known = (format) => (value) => (value == null ? UNKNOWN : format(value));
const threeDigits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 }).format;
const timeOfDay = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" }).format;
const day = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" }).format;

export const count = known(new Intl.NumberFormat("en", { maximumFractionDigits: 0 }).format);

/** `12.3K`. */
export const compact = known((value) =>
  value < 10_000
    ? count(value)
    : value.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 3 }),
);

/** A rate below ten keeps its fraction. */
export const rate = known((value) => (value < 10 ? `${Number(value.toFixed(1))}` : compact(value)));

/** A share of 1 is `100%`. */
export const percentage = known((share) =>
  share > 0 && share < 0.005 ? "<1%" : `${count(100 * share)}%`,
);

export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

export const bytes = known((value) => {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let power = 0;
  while (value >= 1_000 * 1_024 ** power && power < units.length - 1) power += 1;
  return `${threeDigits(value / 1_024 ** power)} ${units[power]}`;
});

/** The `length` of a value counts these. */
const ELEMENTS = { string: "byte", hash: "field", set: "member", zset: "member" };

export const valueSize = ({ type, length }) => plural(length, ELEMENTS[type] ?? "item");

export const byteRate = known((value) => `${bytes(value)}/s`);

export const duration = known((ms) => {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 10_000) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000
    ? `${Math.round(ms / 3_600_000)} h`
    : `${Math.round(ms / 86_400_000)} days`;
});

/** `5 min ago`. The clock of the browser can be behind that of the node. */
export const age = known((time) => {
  const ms = Date.now() - Date.parse(time);
  return ms < 10_000 ? "just now" : `${duration(ms)} ago`;
});

export const latency = known((ns) => {
  const [unit, name] = ns < 999_500 ? [1e3, "µs"] : ns < 999_500_000 ? [1e6, "ms"] : [1e9, "s"];
  return `${threeDigits(ns / unit)} ${name}`;
});

/** The local time, with the day unless it is today. */
export const clock = known((time) => {
  const date = new Date(time);
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? timeOfDay(date) : `${day(date)} ${timeOfDay(date)}`;
});

export const preciseClock = (time) =>
  `${clock(time)}.${String(new Date(time).getMilliseconds()).padStart(3, "0")}`;

/** `node_down` becomes `node down`. */
export const words = known((code) => code.replaceAll("_", " "));

export const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

export const shortID = (id) => id.slice(0, 8);

/** The id of an operation begins with the time, so only its end tells it from others. */
export const shortOperationID = (id) => id.slice(-8);

export const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

export const slotCount = (ranges) => sum(ranges.map(({ start, end }) => end - start + 1));

/** `0–99, 512 and 3 more`. */
export function slotRanges(ranges, limit = 3) {
  const shown = ranges
    .slice(0, limit)
    .map(({ start, end }) => (start === end ? start : `${start}–${end}`))
    .join(", ");
  return ranges.length > limit ? `${shown} and ${ranges.length - limit} more` : shown;
}
