// Reads a duration in a form, because the API takes milliseconds. It follows `DurationText.swift`,
// and both are tested against `durations.txt`.

import { el } from "./dom.js";

const MS = 1_000_000n;
const SECOND = 1_000n * MS;
const DAY = 86_400n * SECOND;
/**
 * The names of each unit, and its length in nanoseconds.
 * @type {[RegExp, bigint][]}
 */
const UNITS = [
  [/^(w|wks?|weeks?)$/i, 7n * DAY],
  [/^(d|days?)$/i, DAY],
  [/^(h|hrs?|hours?)$/i, 3_600n * SECOND],
  [/^(m|mins?|minutes?)$/i, 60n * SECOND],
  [/^(s|secs?|seconds?)$/i, SECOND],
  [/^(ms|msec|milliseconds?)$/i, MS],
  [/^([uµμ]s|usec|microseconds?)$/i, 1_000n],
  [/^(ns|nsec|nanoseconds?)$/i, 1n],
];
const PART = /(\d*\.\d+|\d+)(?:e\+?(\d{1,2}))?\s*([a-zµμ]+)(?:,(?!$))?\s*/giy;
const CLOCK = /(?<![\d.])(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$/;
const ISO = /^P(?:0+Y)?(?:0+M)?((?:[\d.]+[WD])*)(?:T((?:[\d.]+[HMS])+))?$/i;
const ADVICE =
  "Write a number with one of the units ms, s, m, h, d or w, or several, largest first. " +
  "Use a point for decimals, m for minutes, and days for months or years.";

/**
 * The whole milliseconds of a text such as `90s`, `1h 30min` or `PT15M`; null if it is refused.
 * @param {string} typed
 */
export function parseDuration(typed) {
  if (typed.length > 128) return null;
  const text = typed
    .trim()
    .replace(ISO, (_, date, time = "") => date + time.toLowerCase())
    .replace(CLOCK, "$1h$2m$3s");
  if (/^0+$/.test(text)) return 0;
  const parts = [...text.matchAll(PART)];
  if (text === "" || parts.map(([part]) => part).join("") !== text) return null;
  let [sum, last] = [0n, -1];
  for (const [, number, exponent = 0, name] of parts) {
    const index = UNITS.findIndex(([names]) => names.test(name));
    // A capital M could mean months.
    if (index <= last || name === "M") return null;
    const [whole, fraction = ""] = number.split(".");
    const scaled = BigInt(whole + fraction) * 10n ** BigInt(exponent) * UNITS[index][1];
    sum += scaled / 10n ** BigInt(fraction.length);
    last = index;
  }
  const isZero = parts.every(([, number]) => Number(number) === 0);
  return (isZero || sum >= MS) && sum <= 100_000n * DAY ? Number(sum / MS) : null;
}

/**
 * `604800000` becomes `7d`, in the largest unit that divides it.
 * @param {number} ms
 */
export function durationText(ms) {
  const units = Object.entries({ d: 864e5, h: 36e5, m: 6e4, s: 1e3 });
  const [name, size] = units.find(([, size]) => ms % size === 0) ?? ["ms", 1];
  return `${ms / size}${name}`;
}

/**
 * An input that keeps its form invalid while its text is not a duration.
 * @param {object} properties
 */
export const durationInput = (properties) =>
  el("input", {
    autocomplete: "off",
    /** @param {{target: HTMLInputElement}} event */
    oninput: ({ target }) =>
      target.setCustomValidity(target.value && parseDuration(target.value) === null ? ADVICE : ""),
    ...properties,
  });
