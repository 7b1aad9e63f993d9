// The function libraries of the cluster. `emberctl functions` changes them.

import { el } from "./dom.js";
import { read } from "./live.js";
import { table } from "./table.js";
import { pageHead, pending } from "./widgets.js";

const COLUMNS = [
  { title: "Library", cell: (row) => row.library },
  { title: "Function", cell: (row) => el("code", row.name) },
  { title: "Flags", cell: (row) => row.flags.join(", ") },
  { title: "Description", kind: "text.minor", cell: (row) => row.description },
];

export function functionsPage() {
  const list = read("/v1/functions", { isList: true });
  const rows = list.value?.flatMap((library) =>
    library.functions.map((one) => ({ ...one, id: one.name, library: library.name })),
  );
  return [
    pageHead({ title: "Functions" }),
    el("section.card", rows ? table(COLUMNS, rows, { none: "No libraries." }) : pending(list)),
  ];
}
