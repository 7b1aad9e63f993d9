// Small live charts of the load. They start with the history that each node keeps of itself.

import { el } from "./dom.js";
import { bytes, clock, compact, latency, plural, rate, sum } from "./format.js";
import { redraw } from "./live.js";
import { HISTORY_LIMIT, cluster } from "./model.js";

const [WIDTH, HEIGHT] = [300, 60];
/** The lengths of the time axis in milliseconds. It takes the shortest that has all samples. */
const SPANS = [60_000, 120_000, HISTORY_LIMIT];

/** Where the pointer is on the time axis of all charts, from 0 to 1; or null. */
let pointer = null;

/** Each is of all nodes with these ids together. */
export function loadCharts(ids) {
  const hasData = cluster.samples.some(({ usages, reports }) =>
    ids.some((id) => usages.has(id) || reports?.has(id)),
  );
  if (!hasData) return null;
  const silent = ids.filter((id) => !cluster.nodes.get(id)?.usage).length;
  const series = (measure) =>
    cluster.samples.map(({ time, isAfterGap, usages }) => {
      const values = ids
        .map((id) => usages.get(id))
        .filter(Boolean)
        .map(measure)
        .filter((value) => value != null);
      return { time, isAfterGap, value: values.length > 0 ? sum(values) : null };
    });
  const total = (field) => series((usage) => usage[field]);
  // Among the probes of a hundred nodes, those of one slow node would not show.
  const highest = (share, field) =>
    cluster.samples.map((sample) => {
      const values = ids.flatMap((id) => latencyOf(id, sample, share, field) ?? []);
      return { ...sample, value: values.length > 0 ? Math.max(...values) : null };
    });
  const scope = ids.length > 1 ? " of the slowest node" : "";
  // Replicas have copies of the same keys.
  const keys = (usage) => (usage.isPrimary || ids.length === 1 ? usage.key_count : null);
  return el(
    "div.charts",
    chart("Requests per second", rate, total("rate")),
    chart(`Client latency, p99${scope}`, latency, highest(0.99, "p99_us"), {
      median: highest(0.5, "p50_us"),
      least: 1_000,
    }),
    chart("Errors per second", rate, total("errorRate"), { isBad: true }),
    chart("Memory", bytes, total("memory_bytes"), { unit: 1_024 }),
    chart("Keys", compact, series(keys)),
    chart("Clients", compact, total("connected_clients")),
    silent > 0 &&
      el("p.hint", `The charts lack data from ${plural(silent, "node")} that did not respond.`),
  );
}

/**
 * In nanoseconds. A node reports no usage while a slow script holds its keys, which is when its
 * latency matters most. Then the `field` of its report in `/v1/latency` stands in.
 */
function latencyOf(id, { usages, reports }, share, field) {
  const counts = usages.get(id)?.latencies;
  return counts ? quantileOf(counts, share) : reports?.get(id)?.[field] * 1_000 || null;
}

/** In nanoseconds; null without samples. `counts` is like `latency_counts` of the API. */
export function quantileOf(counts, share) {
  let rest = share * sum(counts);
  for (const [index, count] of counts.entries()) {
    const high = 2 ** (10 + index);
    const low = index === 0 ? 0 : high / 2;
    if (count > 0 && count >= rest) return low + ((high - low) * rest) / count;
    rest -= count;
  }
  return null;
}

/** A round number above the peak, whose half is a whole number too. */
function axisTop(peak, unit) {
  const scale = unit ** Math.floor(Math.log(Math.max(peak, 1)) / Math.log(unit));
  const tops = [2, 4, 6, 10, 20, 40, 60, 100, 200, 400, 600, unit, 2 * unit];
  return scale * tops.find((top) => top * scale >= 1.1 * peak);
}

/** The axis has room for `least`. Its labels are round in powers of `unit`. */
function chart(title, format, points, { median, isBad = false, unit = 1_000, least = 0 } = {}) {
  const end = points.at(-1)?.time ?? 0;
  const span = SPANS.find((one) => one >= end - (points[0]?.time ?? 0)) ?? HISTORY_LIMIT;
  const peak = Math.max(0, ...points.map((point) => point.value));
  const top = axisTop(Math.max(peak, least), unit);
  const x = ({ time }) => WIDTH * (1 - (end - time) / span);
  const y = ({ value }) => HEIGHT * (1 - value / top);
  const index = pointer === null ? -1 : points.findIndex((point) => x(point) >= pointer * WIDTH);
  const shown = points.at(index);
  const trace = (run) => run.map((point) => `${x(point).toFixed(1)} ${y(point).toFixed(1)}`);
  // The last part makes a dot of a run that has one point.
  const line = (all) => unbrokenRuns(all).map((run) => `M${trace(run).join("L")}h0`);
  return el(
    `section.chart.card.${isBad && peak > 0 ? "bad" : "info"}`,
    { key: title },
    el("h2", title),
    el(
      "div.reading",
      el("strong", format(shown?.value)),
      median && el("span", `median ${format(median.at(index)?.value)}`),
      pointer !== null && el("time", clock(shown?.time)),
    ),
    el(
      "div.plot",
      el(
        "div.values",
        [format(top), format(top / 2), "0"].map((label) => el("span", label)),
      ),
      el(
        "div.canvas",
        { onpointermove, onpointerleave },
        el(
          "svg",
          { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": true },
          el("path.levels", {
            d: [0, HEIGHT / 2, HEIGHT].map((at) => `M0 ${at}H${WIDTH}`).join(""),
          }),
          median && el("path.median", { d: line(median).join("") }),
          el("path.line", { d: line(points).join("") }),
          pointer !== null && shown && el("path.rule", { d: `M${x(shown)} 0V${HEIGHT}` }),
        ),
      ),
      el("div.times", el("span", `${span / 60_000} min ago`), el("span", "now")),
    ),
  );
}

/** No line is drawn across a time of which nothing is known. */
function unbrokenRuns(points) {
  const runs = [[]];
  for (const point of points) {
    if (point.isAfterGap || point.value === null) runs.push([]);
    if (point.value !== null) runs.at(-1).push(point);
  }
  return runs.filter((run) => run.length > 0);
}

function onpointermove({ currentTarget, clientX }) {
  const { left, width } = currentTarget.getBoundingClientRect();
  pointer = Math.min((clientX - left) / width, 1);
  redraw();
}

function onpointerleave() {
  pointer = null;
  redraw();
}
