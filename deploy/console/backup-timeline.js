// The past of a cluster as a picture: the times that can be restored, the gaps between them, and
// the backups, restore points and flushes. A click or Enter opens the restore to that moment.

import { flushMoments, restore } from "./backup-actions.js";
import { openChange } from "./change-dialog.js";
import { el } from "./dom.js";
import { clock, preciseClock, shortOperationID } from "./format.js";
import { live, redraw } from "./live.js";
import { card, choice, chosenValue, muted } from "./widgets.js";

const [WIDTH, LANE_HEIGHT] = [1_000, 24];
const LANES = ["Restorable", "Backups", "Points", "Flushes"];
const HEIGHT = LANES.length * LANE_HEIGHT;
const SPANS = { window: "Window", hour: "1 h", day: "24 h", all: "All" };
/** In milliseconds. */
const SHORTEST_SPAN = 10_000;
/** In pixels: a pointer that is so near to a mark chooses it. */
const SNAP_DISTANCE = 10;
/** An arrow key moves the cursor by this share of the axis. */
const KEY_STEP = 0.01;

/** Where the pointer or the keyboard is: `{time}`, and on a mark also its `moment`; or null. */
let cursor = null;

const interval = ({ start_at, end_at }) => [Date.parse(start_at), Date.parse(end_at)];

/** `contents` is described in backup-actions.js. */
export function timelineCard(contents) {
  const { windows, gaps } = contents.archive;
  const axis = axisOf(contents);
  const chosen = cursor && choiceAt(cursor, axis, windows);
  const x = (time) =>
    (WIDTH * Math.min(Math.max((time - axis.start) / axis.span, 0), 1)).toFixed(1);
  const y = (lane) => (lane + 0.5) * LANE_HEIGHT;
  const bars = (kind, list) =>
    list
      .map(interval)
      .filter(([, end]) => end >= axis.start)
      .map(([start, end]) =>
        el(`path.${kind}`, { d: `M${x(start)} ${y(0) - 6}H${x(end)}v12H${x(start)}z` }),
      );
  const marks = (kind, lane) =>
    el(`path.${kind}`, {
      d: axis.marks
        .filter((mark) => mark.lane === lane)
        .map(({ time }) =>
          kind === "flush" ? `M${x(time)} ${y(lane) - 6}v12` : `M${x(time)} ${y(lane)}h0.001`,
        )
        .join(""),
    });
  const open = () => {
    const { moment, time } = cursor ? choiceAt(cursor, axis, windows) : {};
    if (moment && !live.lostAt) openChange(restore(contents, moment, time));
  };
  return card(
    "Timeline",
    { tools: choice("span", SPANS) },
    el(
      "div.past",
      el(
        "div.reading",
        chosen
          ? [el("strong", preciseClock(chosen.time)), el("span", chosen.label)]
          : muted("Click the timeline or a marker to restore to that time."),
      ),
      el(
        "div.plot",
        el(
          "div.lanes",
          { ariaHidden: true },
          LANES.map((name) => el("span", name)),
        ),
        el(
          "div.canvas",
          {
            role: "slider",
            tabIndex: 0,
            ariaLabel:
              "Time to restore to. Arrow keys change the time, and jump between markers " +
              "with Shift. Enter opens the restore dialog.",
            ariaValueMin: axis.start,
            ariaValueMax: axis.end,
            ariaValueNow: chosen?.time ?? axis.end,
            ariaValueText: chosen ? `${preciseClock(chosen.time)}, ${chosen.label}` : "now",
            onpointermove: (event) => moveTo(pointedAt(event, axis)),
            onpointerleave: () => moveTo(null),
            onblur: () => moveTo(null),
            onclick(event) {
              moveTo(pointedAt(event, axis));
              open();
            },
            onkeydown: (event) => onKey(event, axis, open),
          },
          el(
            "svg",
            { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": true },
            el("path.levels", { d: LANES.map((_, lane) => `M0 ${y(lane)}H${WIDTH}`).join("") }),
            bars("window", windows),
            bars("gap", gaps),
            chosen && el("path.rule", { d: `M${x(chosen.time)} 0V${HEIGHT}` }),
            [marks("backup", 1), marks("point", 2), marks("flush", 3)],
          ),
        ),
        el(
          "div.times",
          [clock(axis.start), clock(axis.start + axis.span / 2), "now"].map((text) =>
            el("span", text),
          ),
        ),
      ),
    ),
  );
}

/** `{start, end, span}` in milliseconds, and the `marks` in that time, oldest first. */
function axisOf({ archive, backups, points }) {
  const mark = (lane, at, moment, label) => ({ lane, time: Date.parse(at), moment, label });
  const marks = [
    ...backups.map(({ id, started_at }) =>
      mark(1, started_at, `backup:${id}`, `backup ${shortOperationID(id)}`),
    ),
    ...points.map(({ name, at }) => mark(2, at, `point:${name}`, `restore point ${name}`)),
    ...flushMoments(archive).map(({ at }) => mark(3, at, `flush:${at}`, "just before a flush")),
  ].sort((a, b) => a.time - b.time);
  const [starts, times] = [archive.windows.flatMap(interval), marks.map(({ time }) => time)];
  // The clock of the browser can be behind those of the nodes.
  const end = Math.max(Date.now(), ...starts, ...times);
  const since = (list) => Math.max(SHORTEST_SPAN, 1.03 * (end - Math.min(end, ...list)));
  const span = {
    window: since(starts.length > 0 ? starts : times),
    hour: 3_600_000,
    day: 86_400_000,
    all: since([...starts, ...times]),
  }[chosenValue("span", SPANS)];
  const start = Math.round(end - span);
  return { start, end, span, marks: marks.filter(({ time }) => time >= start) };
}

/** The `time` and the `label` of a place, and its `moment` if it can be restored. */
function choiceAt({ time, moment }, { marks }, windows) {
  const mark = marks.find((one) => one.moment === moment);
  if (mark) return mark;
  const isInside = windows.map(interval).some(([start, end]) => start <= time && time <= end);
  return isInside
    ? { time, moment: "time", label: "can be restored" }
    : { time, label: "cannot be restored" };
}

function moveTo(place) {
  cursor = place;
  redraw();
}

function pointedAt({ currentTarget, clientX, clientY }, { start, span, marks }) {
  const { left, top, width, height } = currentTarget.getBoundingClientRect();
  const time = Math.round(start + (span * (clientX - left)) / width);
  const lane = Math.floor((LANES.length * (clientY - top)) / height);
  const distance = (mark) => (width * Math.abs(mark.time - time)) / span;
  const near = marks.filter((mark) => mark.lane === lane && distance(mark) <= SNAP_DISTANCE);
  return near.sort((a, b) => distance(a) - distance(b))[0] ?? { time };
}

function onKey(event, { start, end, span, marks }, open) {
  const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  const time = cursor?.time ?? end;
  if (event.key === "Enter") {
    open();
  } else if (!direction) {
    return;
  } else if (event.shiftKey) {
    const ahead = marks.filter((mark) => (mark.time - time) * direction > 0);
    moveTo(ahead.at(direction > 0 ? 0 : -1) ?? cursor);
  } else {
    const next = Math.round(time + direction * KEY_STEP * span);
    moveTo({ time: Math.min(Math.max(next, start), end) });
  }
  event.preventDefault();
}
