// The databases of a cluster with the keyspace `databases`: their table, and the choice of one.

import { select } from "./change-dialog.js";
import { el } from "./dom.js";
import { bytes, count, plural } from "./format.js";
import { read } from "./live.js";
import { hasDatabases } from "./model.js";
import { route, setQuery } from "./route.js";
import { table } from "./table.js";
import { card, muted, pending, slotLink } from "./widgets.js";

const readDatabases = () => read("/v1/databases", { isList: true, isCostly: true });

/** The number in the URL, by default 0. It is undefined in the keyspace `slots`. */
export const chosenDatabase = () =>
  hasDatabases() ? Number.parseInt(route().query.database, 10) || 0 : undefined;

export function databaseSelector() {
  if (!hasDatabases()) return null;
  const chosen = chosenDatabase();
  const all = readDatabases().value ?? [];
  const options = all.map(({ database, key_count }) => [
    database,
    `Database ${database}${key_count > 0 ? "" : " (empty)"}`,
  ]);
  if (!all[chosen]) options.push([chosen, `Database ${chosen}`]);
  return el(
    "form",
    { oninput: ({ target }) => setQuery({ database: target.value, page: null }) },
    Object.assign(select("database", options, { chosen }), { ariaLabel: "Database" }),
  );
}

const COLUMNS = [
  { title: "Database", cell: ({ database }) => slotLink(database, database) },
  { title: "Keys", kind: "number", cell: (row) => count(row.key_count) },
  { title: "Keys with a TTL", kind: "number.minor", cell: (row) => count(row.expiring_key_count) },
  { title: "Memory", kind: "number", cell: (row) => bytes(row.memory_bytes) },
  { title: "Traffic", kind: "number.minor", cell: (row) => `${bytes(row.bytes_per_second)}/s` },
];

export function databasesCard() {
  const list = readDatabases();
  if (!list.value) return card("Databases", {}, pending(list));
  const used = list.value.filter((row) => row.key_count > 0);
  return card(
    "Databases",
    { tools: muted(`${count(used.length)} of ${plural(list.value.length, "database")} in use`) },
    table(COLUMNS, used, { key: (row) => row.database, none: "No database has keys." }),
  );
}
