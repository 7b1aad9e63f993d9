// The frame of the console: the header, the navigation, and the page that the URL names.

import { backupsPage } from "./backups.js";
import { el, patch } from "./dom.js";
import { auditPage, eventsPage } from "./events.js";
import { capitalized, clock, count, shortID } from "./format.js";
import { functionsPage, libraryPage } from "./functions.js";
import { icon } from "./icons.js";
import { onShortcut, openHelp, openSearch } from "./keyboard.js";
import { keysPage } from "./keys.js";
import { latencyPage } from "./latency.js";
import { live, readSummary, redraw, start } from "./live.js";
import { maintenancesPage } from "./maintenances.js";
import { cluster, readCluster, slotWord } from "./model.js";
import { nodePage, nodesPage } from "./nodes.js";
import { operationPage, operationsPage } from "./operations.js";
import { overviewPage } from "./overview.js";
import { route } from "./route.js";
import { hasRole, logIn, logOut, loginPage, session } from "./session.js";
import { settingsPage } from "./settings.js";
import { shardPage, shardsPage } from "./shards.js";
import { keyPage, slotPage } from "./slots.js";
import { specPage } from "./spec.js";
import { toggleTheme } from "./theme.js";
import { usersPage } from "./users.js";
import { badge, empty, muted, nodeName, notice, pageHead, pending, toneOf } from "./widgets.js";
import { zonesPage } from "./zones.js";

/** `page` draws `#/NAME`, and `item` draws `#/NAME/ID`. The navigation has those with a letter. */
const SECTIONS = [
  { name: "overview", letter: "o", page: overviewPage },
  { name: "nodes", letter: "n", page: nodesPage, item: nodePage },
  { name: "shards", letter: "s", page: shardsPage, item: shardPage },
  { name: "latency", letter: "l", page: latencyPage },
  { name: "zones", letter: "z", page: zonesPage },
  { name: "spec", letter: "d", page: specPage },
  { name: "maintenance", letter: "m", page: maintenancesPage },
  { name: "keys", letter: "k", page: keysPage, role: "admin" },
  { name: "backups", letter: "b", page: backupsPage, role: "admin" },
  { name: "operations", letter: "p", page: operationsPage, item: operationPage },
  { name: "functions", letter: "f", page: functionsPage, item: libraryPage },
  { name: "events", letter: "e", page: eventsPage },
  { name: "settings", letter: "c", page: settingsPage },
  { name: "users", letter: "u", page: usersPage, role: "admin" },
  { name: "audit", letter: "a", page: auditPage, role: "admin" },
  { name: "slots", item: slotPage },
  { name: "key", page: keyPage },
].map((section) => ({ ...section, title: capitalized(section.name), href: `#/${section.name}` }));

const app = document.getElementById("app");
const navigable = () => SECTIONS.filter(({ letter, role = "viewer" }) => letter && hasRole(role));
let isReady = false;
let shownPath = null;

function draw() {
  isReady = session.identity !== null && readCluster();
  if (!session.identity) {
    document.title = "ember-cluster";
    return patch(app, session.isChecked && loginPage());
  }
  const { path, section: name, id } = route();
  const section = SECTIONS.find((one) => one.name === (name || "overview"));
  const page = (id ? section?.item : section?.page) ?? unknownPage;
  patch(
    app,
    header(),
    navigation(section),
    el(
      `main.page${live.lostAt ? ".outdated" : ""}`,
      { key: path, tabIndex: -1 },
      isReady && live.lostAt && lostNotice(),
      isReady ? page(id) : pending(readSummary()),
    ),
  );
  document.title = [
    live.lostAt && "Disconnected",
    app.querySelector("h1")?.textContent,
    "ember-cluster",
  ]
    .filter(Boolean)
    .join(" · ");
  if (path !== shownPath) {
    // On a narrow screen the navigation is a row that scrolls.
    app.querySelector("nav [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
    scrollTo(0, 0);
    app.querySelector("main").focus({ preventScroll: true });
    shownPath = path;
  }
}

const unknownPage = () => [pageHead({ title: "Page not found" }), empty("Press / to search.")];

function header() {
  const { user, role, credential } = session.identity;
  const [tone, state] = live.lostAt
    ? ["bad", "Disconnected"]
    : live.isStreaming
      ? ["good", "Live"]
      : ["warn", "Connecting"];
  return el(
    "header",
    el(
      "a.brand",
      { href: "#/" },
      el("img", { src: "/console/icon.svg", alt: "" }),
      "ember-cluster ",
      el("span", "Console"),
    ),
    el(
      "button.find",
      { onclick: openSearch, disabled: !isReady, ariaLabel: "Search" },
      icon("search"),
      el("span", `Find a node, ${slotWord()} or key`),
      el("kbd", "/"),
    ),
    el(
      "span.connection",
      { role: "status" },
      el(`span.dot.${tone}`),
      state,
      isReady && muted(`via ${nodeName(cluster.summary.node_id)}`),
    ),
    el("span.user", el("span", user), badge(role)),
    credential.endsWith("token") && el("button", { onclick: () => logOut() }, "Log out"),
    el("button.theme", {
      onclick: toggleTheme,
      ariaLabel: "Switch between light and dark theme",
      title: "Switch between light and dark theme",
    }),
  );
}

function navigation(current) {
  const marks = !isReady
    ? {}
    : {
        overview: el(`span.dot.${toneOf(cluster.summary.health)}`, {
          title: cluster.summary.health,
        }),
        nodes: muted(count(cluster.nodes.size)),
        shards: muted(count(cluster.shards.size - cluster.spares.length)),
        maintenance:
          cluster.maintenances.length > 0 && badge(count(cluster.maintenances.length), "info"),
        operations:
          cluster.operations.length > 0 && badge(count(cluster.operations.length), "info"),
      };
  return el(
    "aside",
    el(
      "nav",
      { ariaLabel: "Sections" },
      navigable().map((section) =>
        el(
          "a",
          { href: section.href, ariaCurrent: section === current ? "page" : null },
          icon(section.name),
          el("span.name", section.title),
          marks[section.name],
        ),
      ),
      el("a.reference", { href: "/docs" }, icon("api"), el("span.name", "API reference")),
      el(
        "button",
        { onclick: () => openHelp(navigable()) },
        icon("keyboard"),
        el("span.name", "Keyboard"),
        el("kbd", "?"),
      ),
      isReady &&
        el("p.hint", { title: cluster.summary.id }, `Cluster ${shortID(cluster.summary.id)}`),
    ),
  );
}

/** The page may talk only to its own node, so the user must go to another one. */
function lostNotice() {
  const { node_id } = cluster.summary;
  const others = [...cluster.nodes.values()].filter(
    ({ id, health }) => id !== node_id && health === "alive",
  );
  const consoleURL = ({ host, http_port, http_tls_port }) =>
    `${http_tls_port ? "https" : "http"}://` +
    `${host.includes(":") ? `[${host}]` : host}:${http_tls_port ?? http_port}/${location.hash}`;
  return el(
    "div.lost",
    { role: "alert" },
    notice(
      "bad",
      el("strong", `The node ${nodeName(node_id)} is unreachable. `),
      `It has not answered since ${clock(live.lostAt)}, so this page is out of date. `,
      "The console keeps trying to reconnect.",
      others.length > 0 &&
        el(
          "div.others",
          "Open the console on another node:",
          others.slice(0, 4).map((node) => el("a", { href: consoleURL(node) }, node.address)),
        ),
    ),
  );
}

let previousKey = null;
addEventListener("keydown", (event) => {
  if (isReady && !document.querySelector("dialog")) onShortcut(event, navigable(), previousKey);
  previousKey = event.key;
});
addEventListener("hashchange", redraw);
start(draw, (error) => logOut(error.message));
logIn();
