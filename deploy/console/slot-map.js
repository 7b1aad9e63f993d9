// The 16,384 slots as a picture. They run down each column of 64, and the columns from left to
// right, so a range of slots is a band. All slots of one colour are one path.

import { el } from "./dom.js";
import { byteRate, bytes, count, plural, shortID, slotCount, sum } from "./format.js";
import { read, redraw } from "./live.js";
import { SLOT_COUNT, cluster, isUnserved } from "./model.js";
import { card, choice, chosenValue, muted, nodeName, shardLink, slotLink } from "./widgets.js";

const ROWS = 64;
const COLUMNS = SLOT_COUNT / ROWS;
const COLORINGS = { shard: "Shard", keys: "Keys", memory: "Memory", traffic: "Traffic" };
const FORMATS = { keys: (number) => plural(number, "key"), memory: bytes, traffic: byteRate };
/** The number of `.heat-N` in the style sheet. */
const HEAT_LEVELS = 8;
const LEGEND_LIMIT = 8;
/** With more shards the bands are so thin that full colours flicker. */
const CROWD = 32;
const ARROWS = { ArrowUp: -1, ArrowDown: 1, ArrowLeft: -ROWS, ArrowRight: ROWS };
/** Lines around each 4 by 4 slots. */
const GRID = Array.from(
  { length: COLUMNS / 4 },
  (_, index) => `M${4 * index} 0V${ROWS}M0 ${4 * index}H${COLUMNS}`,
).join("");

/** What `heatOf` has made, by the reply. */
const heats = new WeakMap();
/** The slot under the pointer or the keyboard's cursor, or null. */
let cursor = null;

/** The card with the picture. With `only`, the slots of other shards are pale. */
export function slotMap({ only } = {}) {
  const measure = chosenValue("color", COLORINGS);
  const weights =
    measure !== "shard" && read(`/v1/slots/weights?measure=${measure}`, { isCostly: true });
  const heat = weights.value && heatOf(weights.value);
  const shards = [...cluster.shards.values()].filter((shard) => shard.slot_count > 0);
  const moves = cluster.operations
    .flatMap(
      ({ migration }) =>
        migration?.moves.map((move) => ({ ...move, isPaused: migration.is_paused })) ?? [],
    )
    .filter((move) => move.remaining_slots.length > 0);
  const unserved = shards.filter(isUnserved).flatMap((shard) => shard.slots);
  const others = only ? shards.filter(({ id }) => id !== only).flatMap((shard) => shard.slots) : [];
  return card(
    "Slots",
    { tools: choice("color", COLORINGS) },
    el(
      "div.slot-map",
      {
        tabIndex: 0,
        role: "application",
        onkeydown,
        onclick: openSlot,
        ariaLabel: "Map of the slots. The arrow keys choose a slot, and Enter opens it.",
        onpointermove: (event) => moveCursor(slotAt(event)),
        onpointerleave: () => moveCursor(null),
        onblur: () => moveCursor(null),
      },
      layer(
        shards.length > CROWD && !weights ? "base.crowded" : "base",
        weights
          ? heat?.paths.map((d, level) => el(`path.fill.heat-${level}`, { d }))
          : shards.map(({ id, color, slots }) =>
              el(`path.fill.${color}`, { key: id, d: outline(slots) }),
            ),
        el("path.pale", { d: outline(others) }),
      ),
      layer("marks", stripes("unserved", "bad", unserved), movingStripes(moves)),
      layer("grid", el("path", { d: GRID })),
      cursor !== null && tooltip(shards, moves, weights.value),
    ),
    el(
      "div.axis",
      [0, 4_096, 8_192, 12_288, SLOT_COUNT - 1].map((slot) => el("span", String(slot))),
    ),
    el(
      "div.legend",
      weights
        ? heatLegend(weights, heat)
        : shardLegend(shards.filter(({ id }) => !only || id === only)),
      legendItem("moving", slotCount(moves.flatMap((move) => move.remaining_slots)), "to move"),
      legendItem("unserved", slotCount(unserved), "not served"),
      legendItem("unassigned", cluster.summary.slots_unassigned, "unassigned"),
    ),
  );
}

const layer = (name, ...content) =>
  el(
    `svg.${name}`,
    { viewBox: `0 0 ${COLUMNS} ${ROWS}`, preserveAspectRatio: "none", "aria-hidden": true },
    content,
  );

/** A range is the end of one column, some whole columns, and the start of another. */
function outline(ranges) {
  let path = "";
  for (const { start, end } of ranges) {
    for (let slot = start; slot <= end; ) {
      const [row, left] = [slot % ROWS, end + 1 - slot];
      const height = Math.min(ROWS - row, left);
      const width = height === ROWS ? Math.floor(left / ROWS) : 1;
      path += `M${Math.floor(slot / ROWS)} ${row}h${width}v${height}h-${width}z`;
      slot += width * height;
    }
  }
  return path;
}

function stripes(id, classes, ranges) {
  return (
    ranges.length > 0 &&
    el(
      `g.stripes.${classes}`,
      { key: id },
      el(
        "pattern",
        { id, width: 4, height: 4, patternUnits: "userSpaceOnUse", patternTransform: "skewX(-45)" },
        el("path", { d: "M-4 0h2v4h-2zM0 0h2v4h-2z" }),
      ),
      el("path.shade", { d: outline(ranges) }),
      el("path", { d: outline(ranges), fill: `url(#${id})` }),
    )
  );
}

/** Slots that are still to move have stripes in the colour of their target. */
function movingStripes(moves) {
  const groups = Map.groupBy(
    moves,
    ({ target_shard_id, isPaused }) =>
      `${cluster.shards.get(target_shard_id)?.color}.${isPaused ? "paused" : "moving"}`,
  );
  return [...groups].map(([classes, group]) =>
    stripes(
      classes.replace(".", "-"),
      classes,
      group.flatMap((move) => move.remaining_slots),
    ),
  );
}

/**
 * The scale is the square root, so that one hot slot does not make all others look empty. It
 * reaches at least four times the mean, so that an even load does not look hot.
 */
function heatOf(reply) {
  if (heats.has(reply)) return heats.get(reply);
  const { weights } = reply;
  const heaviest = [...weights.keys()].sort((a, b) => weights[b] - weights[a]).slice(0, 3);
  const peak = Math.max(weights[heaviest[0]], Math.ceil((4 * sum(weights)) / SLOT_COUNT));
  const levels = Array.from({ length: HEAT_LEVELS }, () => []);
  weights.forEach((weight, slot) => {
    if (weight === 0) return;
    const ranges = levels[Math.ceil(Math.sqrt(weight / peak) * HEAT_LEVELS) - 1];
    if (ranges.at(-1)?.end === slot - 1) ranges.at(-1).end = slot;
    else ranges.push({ start: slot, end: slot });
  });
  heats.set(reply, {
    peak,
    heaviest: heaviest.filter((slot) => weights[slot] > 0),
    paths: levels.map(outline),
  });
  return heats.get(reply);
}

// The legend

function shardLegend(shards) {
  if (shards.length > LEGEND_LIMIT)
    return muted(`${count(shards.length)} shards; the colours repeat`);
  return shards.map(({ id, slot_count }) =>
    el("span.item", { key: id }, shardLink(id), muted(count(slot_count))),
  );
}

function heatLegend({ value, error }, heat) {
  if (!heat) return muted(error?.message ?? "Loading…");
  const format = FORMATS[value.measure];
  return [
    el(
      "span.item",
      muted("0"),
      el(
        "span.scale",
        heat.paths.map((_, level) => el(`span.heat-${level}`)),
      ),
      muted(format(heat.peak)),
    ),
    heat.heaviest.length > 0 && muted("Heaviest:"),
    heat.heaviest.map((slot) =>
      el("span.item", slotLink(slot), muted(format(value.weights[slot]))),
    ),
    legendItem("unassigned", slotCount(value.unreported_slots), "not reported"),
  ];
}

const legendItem = (kind, number, text) =>
  number > 0 &&
  el("span.item", { key: text }, el(`span.swatch.${kind}`), `${count(number)} ${text}`);

// The cursor

function tooltip(shards, moves, weights) {
  const hasCursor = (ranges) => ranges.some(({ start, end }) => start <= cursor && cursor <= end);
  const shard = shards.find(({ slots }) => hasCursor(slots));
  const move = moves.find(({ remaining_slots }) => hasCursor(remaining_slots));
  const [x, y] = [(Math.floor(cursor / ROWS) + 0.5) / COLUMNS, ((cursor % ROWS) + 0.5) / ROWS];
  return el(
    `div.cursor.${x < 0.5 ? "left" : "right"}`,
    { style: `left: ${100 * x}%; top: ${100 * y}%` },
    el(
      "div.tooltip",
      { role: "status" },
      el("strong", `Slot ${cursor}`),
      el("div", shard ? `${shortID(shard.id)} on ${nodeName(shard.primary_id)}` : "unassigned"),
      move && el("div", `moves to ${shortID(move.target_shard_id)}`),
      weights &&
        !hasCursor(weights.unreported_slots) &&
        el("div", FORMATS[weights.measure](weights.weights[cursor])),
    ),
  );
}

const clamped = (index, limit) => Math.min(Math.max(Math.floor(index), 0), limit - 1);

function slotAt({ currentTarget, clientX, clientY }) {
  const { left, top, width, height } = currentTarget.getBoundingClientRect();
  return (
    clamped(((clientX - left) / width) * COLUMNS, COLUMNS) * ROWS +
    clamped(((clientY - top) / height) * ROWS, ROWS)
  );
}

function moveCursor(slot) {
  cursor = slot;
  redraw();
}

function openSlot(event) {
  location.hash = `#/slots/${event.type === "click" ? slotAt(event) : cursor}`;
  cursor = null;
}

function onkeydown(event) {
  if (event.key === "Enter" && cursor !== null) openSlot(event);
  if (!ARROWS[event.key]) return;
  event.preventDefault();
  moveCursor(
    cursor === null
      ? 0
      : clamped(cursor + ARROWS[event.key] * (event.shiftKey ? 16 : 1), SLOT_COUNT),
  );
}
