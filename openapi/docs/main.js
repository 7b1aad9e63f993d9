// The frame of the reference: navigation, search and theme. The fragment of the URL names the page:
// `#OPERATION_ID`, `#schema/NAME`, or nothing for the overview.

import { token as login } from "../console/api.js";
import { el } from "../console/dom.js";
import { toggleTheme } from "../console/theme.js";
import { Contract } from "./contract.js";
import { methodBadge } from "./text.js";
import { operationPage, overviewPage, schemaLink, schemaPage } from "./reference.js";

const [main, nav, search, menu, theme, token] =
  ["main", "nav", "#search", "#menu", "#theme", "#token"].map((one) => document.querySelector(one));

function showMenu(isOpen) {
  menu.ariaExpanded = isOpen;
  document.body.classList.toggle("menu-open", isOpen);
}

function showNavigation(contract) {
  const { operations, schemas } = contract.search(search.value);
  nav.replaceChildren(el("div",
    contract.groups(operations).map((tag) => [
      el("h2", tag["x-displayName"] ?? tag.name),
      tag.operations.map((operation) =>
        el("a", { href: `#${operation.operationId}`, title: operation.summary },
          methodBadge(operation.method), el("span", operation.path.replace(/^\/v1/, "")))),
    ]),
    schemas.length > 0 && [el("h2", "Schemas"), schemas.map(schemaLink)],
    operations.length + schemas.length === 0 && el("p.muted", "Nothing matches.")));
  markCurrent();
}

function markCurrent() {
  for (const link of nav.querySelectorAll("a")) {
    link.ariaCurrent = link.hash === location.hash ? "page" : null;
    if (link.ariaCurrent) link.scrollIntoView({ block: "nearest" });
  }
}

function notifyForm(type) {
  main.querySelector("form")?.dispatchEvent(new Event(type));
}

function showPage(contract) {
  const name = location.hash.slice(1);
  const operation = contract.operations.find((one) => one.operationId === name);
  const schema = Object.keys(contract.schemas).find((one) => name === `schema/${one}`);
  notifyForm("leave");
  main.replaceChildren(
    operation ? operationPage(contract, operation)
      : schema ? schemaPage(contract, schema) : overviewPage(contract));
  document.title = [operation?.summary ?? schema, "ember-cluster API"].filter(Boolean).join(" · ");
  showMenu(false);
  markCurrent();
  scrollTo(0, 0);
}

// The console keeps its token for this tab.
token.value = login.get() ?? "";
theme.addEventListener("click", toggleTheme);
menu.addEventListener("click", () => showMenu(menu.ariaExpanded !== "true"));
token.addEventListener("input", () => notifyForm("input"));
search.addEventListener("keydown", ({ key }) => {
  if (key === "Enter") nav.querySelector("a")?.click();
});
addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.target.matches("input, textarea, select")) return;
  event.preventDefault();
  search.select();
});

try {
  const response = await fetch("/openapi.json");
  if (!response.ok) throw new Error(`status ${response.status}`);
  const contract = new Contract(await response.json());
  search.addEventListener("input", () => showNavigation(contract));
  addEventListener("hashchange", () => showPage(contract));
  showNavigation(contract);
  showPage(contract);
} catch (error) {
  main.replaceChildren(el("p", `Could not load openapi.json: ${error.message}`));
}
