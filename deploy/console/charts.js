// Small live charts of the load. They begin when the page is opened: a node keeps no history.

import { el } from "./dom.js";
import { bytes, clock, compact, duration, sum } from "./format.js";
import { redraw } from "./live.js";
import { cluster } from "./model.js";

const [WIDTH, HEIGHT] = [300, 60];

/** Where the pointer is on the time axis of all charts, from 0 to 1; or null. */
let pointer = null;

/** Each is the sum over the nodes with these ids. */
export function loadCharts(ids) {
  const series = (measure) =>
    cluster.samples.map(({ time, isAfterGap, usages }) => {
      const values = ids
        .map((id) => usages.get(id))
        .filter(Boolean)
        .map(measure)
        .filter((value) => value != null);
      return { time, isAfterGap, value: values.length > 0 ? sum(values) : null };
    });
  // Replicas have copies of the same keys.
  const keys = (usage) => (usage.isPrimary || ids.length === 1 ? usage.key_count : null);
  return el(
    "div.charts",
    chart(
      "Requests per second",
      compact,
      series((usage) => usage.rate),
    ),
    chart(
      "Memory",
      bytes,
      series((usage) => usage.memory_bytes),
    ),
    chart("Keys", compact, series(keys)),
    chart(
      "Clients",
      compact,
      series((usage) => usage.connected_clients),
    ),
  );
}

function chart(title, format, points) {
  const end = points.at(-1)?.time ?? 0;
  const span = end - points.find((point) => point.value !== null)?.time || 1;
  const peak = Math.max(0, ...points.map((point) => point.value));
  const x = ({ time }) => WIDTH * (1 - (end - time) / span);
  const y = ({ value }) => HEIGHT * (1 - (0.85 * value) / (peak || 1)) - 1;
  const shown =
    pointer === null ? points.at(-1) : points.find((point) => x(point) >= pointer * WIDTH);
  const caption = span > 1 && `peak ${format(peak)} in ${duration(span)}`;
  const lines = unbrokenRuns(points);
  const trace = (line) =>
    line.map((point) => `${x(point).toFixed(1)} ${y(point).toFixed(1)}`).join("L");
  const area = (line) => `M${trace(line)}V${HEIGHT}H${x(line[0])}z`;
  return el(
    "section.chart.card",
    { key: title, onpointermove, onpointerleave },
    el("h2", title),
    el(
      "div.reading",
      el("strong", format(shown?.value)),
      el("span", pointer === null ? caption : clock(shown?.time)),
    ),
    el(
      "svg",
      { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": true },
      el("path.area", { d: lines.map(area).join("") }),
      el("path.line", { d: lines.map((line) => `M${trace(line)}`).join("") }),
      pointer !== null && shown && el("path.rule", { d: `M${x(shown)} 0V${HEIGHT}` }),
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
