// The function libraries of the cluster: their list, and the page of one.

import { actionButton } from "./actions.js";
import { el } from "./dom.js";
import { bytes } from "./format.js";
import { read } from "./live.js";
import { hasRole } from "./session.js";
import { table } from "./table.js";
import { card, commandBlock, empty, muted, pageHead, pending } from "./widgets.js";

/** Only an admin can read the code of a library. */
const libraryLink = (name) =>
  hasRole("admin") ? el("a", { href: `#/functions/${name}` }, name) : name;

const LIBRARY = { title: "Library", cell: (row) => libraryLink(row.library) };
const COLUMNS = [
  { title: "Function", cell: (row) => el("code", row.name) },
  { title: "Flags", kind: "text", cell: (row) => row.flags.join(", ") },
  { title: "Description", kind: "text.minor", cell: (row) => row.description },
];

const rowsOf = (library) =>
  library.functions.map((one) => ({ ...one, id: one.name, library: library.name }));

export function functionsPage() {
  const list = read("/v1/function_libraries", { isList: true });
  const none = ["No libraries. Load one with ", el("code", "emberctl function load FILE"), "."];
  const rows = list.value?.flatMap(rowsOf);
  return [
    pageHead({ title: "Functions" }),
    el("section.card", rows ? table([LIBRARY, ...COLUMNS], rows, { none }) : pending(list)),
  ];
}

const deleteLibrary = (name) => ({
  label: "Delete library",
  title: `Delete the library ${name}`,
  about: "Deletes the library from all nodes. Calls to its functions will fail.",
  role: "admin",
  request: () => ({ method: "DELETE", path: `/v1/function_libraries/${name}` }),
  command: () => ["function", "delete", name],
  describe: () => el("ol.steps", el("li", `Delete the library ${name}`)),
  isDangerous: () => true,
});

export function libraryPage(name) {
  const head = (actions) => pageHead({ title: name, parent: "functions", actions });
  if (!hasRole("admin")) return [head(), empty("Only an admin can read a library.")];
  const library = read(`/v1/function_libraries/${name}`, { every: 30_000 });
  if (!library.value) return [head(), pending(library)];
  const { code, byte_count } = library.value;
  return [
    head(actionButton(deleteLibrary(name))),
    card("Functions", {}, table(COLUMNS, rowsOf(library.value))),
    card("Code", { tools: muted(bytes(byte_count)) }, commandBlock(code)),
  ];
}
