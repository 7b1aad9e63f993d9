// The page of one slot or database, by its number or by a key.

import { actionButton, moveSlots } from "./actions.js";
import { withQuery } from "./api.js";
import { chosenDatabase, databaseSelector } from "./databases.js";
import { el } from "./dom.js";
import { bytes, capitalized, plural, valueSize } from "./format.js";
import { read } from "./live.js";
import { cluster, isUnserved, slotWord } from "./model.js";
import { route } from "./route.js";
import { hasRole } from "./session.js";
import { pageLinks, table } from "./table.js";
import {
  badge,
  card,
  empty,
  facts,
  keyName,
  muted,
  nodeLink,
  pageHead,
  pending,
  shardLink,
} from "./widgets.js";

const title = () => capitalized(slotWord());

export function keyPage() {
  const { name = "" } = route().query;
  const path = `/v1/keyslot?key=${encodeURIComponent(name)}`;
  const place = read(withQuery(path, { database: chosenDatabase() }));
  return place.value ? details(place.value, name) : [pageHead({ title: "Key" }), pending(place)];
}

export function slotPage(number) {
  const place = read(`/v1/slots/${number}`);
  return place.value ? details(place.value) : [pageHead({ title: title() }), pending(place)];
}

function details({ slot, shard_id, primary_id }, key) {
  const shard = cluster.shards.get(shard_id);
  return [
    pageHead({
      title: `${title()} ${slot}`,
      parent: "shards",
      badges: shard_id
        ? shard && shard.state !== "alive" && badge(shard.state)
        : badge("unassigned", "bad"),
      actions: [
        key != null && databaseSelector(),
        shard && !isUnserved(shard) && actionButton(moveSlots([{ start: slot, end: slot }])),
      ],
    }),
    el(
      "section.card",
      facts(
        key != null && [`${title()} of the key`, el("code", key)],
        key != null && shard_id && valueFact(slot, key),
        ["Shard", shardLink(shard_id)],
        ["Primary", nodeLink(primary_id)],
      ),
    ),
    shard_id && keysCard(slot),
  ];
}

function valueFact(slot, key) {
  if (!hasRole("admin")) return null;
  const list = read(`/v1/slots/${slot}/keys?key=${encodeURIComponent(key)}`, { every: 10_000 });
  if (!list.value) return null;
  const [found] = list.value.keys;
  return [
    "Value",
    found
      ? `${found.type}, ${valueSize(found)}, ${bytes(found.memory_bytes)} of memory`
      : muted("The key does not exist."),
  ];
}

function keysCard(slot) {
  if (!hasRole("admin")) return card("Keys", {}, empty("Only an admin can list keys."));
  const path = withQuery(`/v1/slots/${slot}/keys`, { page_token: route().query.page });
  const list = read(path, { every: 10_000, isCostly: true });
  if (!list.value) return card("Keys", {}, pending(list));
  const columns = [
    { title: "Name", kind: "text", cell: keyName },
    { title: "Type", cell: (row) => row.type },
    { title: "Size", kind: "number", cell: valueSize },
    { title: "Memory", kind: "number.minor", cell: (row) => bytes(row.memory_bytes) },
  ];
  return card(
    "Keys",
    { tools: muted(plural(list.value.key_count, "key")) },
    table(columns, list.value.keys, {
      key: (row) => row.key,
      none: `The ${slotWord()} has no keys.`,
    }),
    pageLinks(list.value, ["First", "Next"]),
  );
}
