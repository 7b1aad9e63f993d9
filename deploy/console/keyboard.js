// Shortcuts, and the search that leads to any node, shard, slot or key.

import { withQuery } from "./api.js";
import { chosenDatabase } from "./databases.js";
import { openDialog } from "./dialog.js";
import { el, patch } from "./dom.js";
import { capitalized, shortID } from "./format.js";
import { SLOT_COUNT, cluster, slotWord } from "./model.js";
import { toggleTheme } from "./theme.js";
import { holdings, muted, nodeName } from "./widgets.js";

const RESULT_LIMIT = 6;

/** `sections` have a `title`, an `href`, and the `letter` that follows `g`. */
export function onShortcut(event, sections, previousKey) {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.matches("input, select"))
    return;
  const section = previousKey === "g" && sections.find(({ letter }) => letter === event.key);
  const run = section
    ? () => location.assign(section.href)
    : {
        "/": openSearch,
        "?": () => openHelp(sections),
        f: () => document.querySelector(".filter")?.focus(),
        j: () => focusRow(1),
        k: () => focusRow(-1),
        t: toggleTheme,
      }[event.key];
  if (!run) return;
  event.preventDefault();
  run();
}

function focusRow(step) {
  const rows = [...document.querySelectorAll("tbody tr:has(a)")];
  const index = rows.findIndex((row) => row.contains(document.activeElement));
  rows[index + step]?.querySelector("a").focus();
}

export function openHelp(sections) {
  const rows = [
    [["/"], `Find a node, a shard, a ${slotWord()} or a key`],
    [["f"], "Filter the table"],
    [["j", "k"], "Next and previous row"],
    [["t"], "Switch between light and dark theme"],
    ...sections.map(({ letter, title }) => [["g", letter], title]),
  ];
  const dialog = openDialog(
    "help",
    "Keyboard",
    el("h2", "Keyboard"),
    el(
      "dl",
      rows.map(([keys, text]) => [
        el(
          "dt",
          keys.map((key) => el("kbd", key)),
        ),
        el("dd", text),
      ]),
    ),
    el("div.buttons", el("button", { onclick: () => dialog.close() }, "Close")),
  );
}

export function openSearch() {
  const results = el("div.results");
  const placeholder = `Address, id, zone, ${slotWord()} or key`;
  const input = el("input", {
    placeholder,
    ariaLabel: placeholder,
    spellcheck: false,
    oninput: () => patch(results, search(input.value)),
  });
  const dialog = openDialog("search", "Search", input, results);
  // The target of a click on the backdrop is the dialog itself.
  dialog.addEventListener("click", ({ target }) => target === dialog && dialog.close());
  dialog.onkeydown = (event) => {
    const stops = [input, ...results.children];
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) stops[stops.indexOf(event.target) + step]?.focus();
    else if (event.key === "Enter" && event.target === input) results.firstChild?.click();
    else return;
    event.preventDefault();
  };
  input.oninput();
}

function search(text) {
  const term = text.trim().toLowerCase();
  const result = (href, title, detail) => el("a", { href }, el("span", title), muted(detail));
  const nodes = [...cluster.nodes.values()].filter(
    ({ id, address, zone }) =>
      id.startsWith(term) || `${address} ${zone}`.toLowerCase().includes(term),
  );
  const shards = [...cluster.shards.values()].filter(({ id }) => id.startsWith(term));
  const key = { name: text, database: chosenDatabase() };
  return [
    nodes
      .slice(0, RESULT_LIMIT)
      .map((node) => result(`#/nodes/${node.id}`, node.address, `${node.role} ${node.zone}`)),
    /^\d+$/.test(term) &&
      term < SLOT_COUNT &&
      result(`#/slots/${Number(term)}`, `${capitalized(slotWord())} ${Number(term)}`, slotWord()),
    shards
      .slice(0, RESULT_LIMIT)
      .map((shard) =>
        result(
          `#/shards/${shard.id}`,
          `Shard ${shortID(shard.id)}`,
          `${holdings(shard.slot_count)} on ${nodeName(shard.primary_id)}`,
        ),
      ),
    term !== "" && result(`#${withQuery("/key", key)}`, text, "where is this key?"),
  ];
}
