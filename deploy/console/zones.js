// The nodes by zone and host: what fails together.

import { actionButton } from "./actions.js";
import { el } from "./dom.js";
import { count, plural } from "./format.js";
import { startMaintenance } from "./maintenances.js";
import { cluster, compareText, hostOf, isDown } from "./model.js";
import { route, setQuery } from "./route.js";
import {
  badge,
  capacity,
  card,
  muted,
  nodeLink,
  nodeMarks,
  pageHead,
  shardLink,
  toneOf,
} from "./widgets.js";

/** For each zone, until the user asks for all. */
const HOST_LIMIT = 12;

const groups = (nodes, label) =>
  [...Map.groupBy(nodes, label)].sort(([a], [b]) => compareText(a, b));

export function zonesPage() {
  const zones = groups(cluster.nodes.values(), (node) => node.zone);
  const hosts = new Set([...cluster.nodes.values()].map(hostOf));
  const zoneCount = zones.filter(([name]) => name).length;
  return [
    pageHead({
      title: "Zones and hosts",
      badges: [badge(plural(zoneCount, "zone")), badge(plural(hosts.size, "host"))],
    }),
    el("div.zones", zones.map(zoneCard)),
  ];
}

function zoneCard([name, nodes]) {
  const showsAll = route().query.hosts === "all";
  const isWell = ([, members]) => members.every((node) => node.health === "alive");
  const hosts = groups(nodes, hostOf).sort((a, b) => isWell(a) - isWell(b));
  const primaries = nodes.filter((node) => node.slot_count > 0).length;
  const down = nodes.filter(isDown).length;
  return card(
    name || "No zone",
    { tools: name && !nodes.every(isDown) && actionButton(startMaintenance(`zone:${name}`)) },
    el(
      "p.census",
      muted(`${plural(nodes.length, "node")} · ${count(primaries)} `),
      muted(primaries === 1 ? "primary " : "primaries "),
      down > 0 && badge(`${count(down)} down`, "bad"),
    ),
    (showsAll ? hosts : hosts.slice(0, HOST_LIMIT)).map(host),
    hosts.length > HOST_LIMIT &&
      el(
        "div.pager",
        el(
          "button",
          { onclick: () => setQuery({ hosts: showsAll ? null : "all" }) },
          showsAll ? "Show fewer" : `Show all ${count(hosts.length)} hosts`,
        ),
      ),
  );
}

const host = ([name, nodes]) =>
  el(
    "div.host",
    { key: name },
    el(
      "div.host-head",
      el("h3", name || "No host"),
      name && !nodes.every(isDown) && actionButton(startMaintenance(`host:${name}`)),
    ),
    nodes.map(tile),
  );

function tile(node) {
  const isSpare = node.role === "spare";
  const shard = cluster.shards.get(node.shard_id);
  const state = node.slot_count > 0 && shard && !isDown(node) ? shard.state : node.health;
  return el(
    `div.tile.${toneOf(state)}${node.slot_count > 0 ? ".serving" : ""}`,
    { key: node.id },
    el("div.member", nodeLink(node.id), state !== "alive" && badge(state), nodeMarks(node)),
    el(
      "div.member",
      isSpare ? muted("spare") : [muted(`${node.role} of`), shardLink(node.shard_id)],
    ),
    capacity(node),
  );
}
