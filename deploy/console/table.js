// Tables. The filter, the order and the page are parameters of the URL, so a view has at most one
// table that uses them.

import { el } from "./dom.js";
import { count } from "./format.js";
import { compareText } from "./model.js";
import { hrefWith, route, setQuery } from "./route.js";
import { empty, muted } from "./widgets.js";

/**
 * A column has a `title` and makes its `cell` from a row. With `order`, a function from a row to a
 * number or a text, it can be sorted. `kind` is `number`, or `minor` to hide it on narrow screens,
 * or both with a dot between them. Inside `.stacked`, a row becomes a block on narrow screens: the
 * cell `corner` stands at its top right, and each cell `whole` has a line of its own.
 */
export function table(columns, rows, { none = "None.", key = (row) => row.id, head } = {}) {
  if (rows.length === 0) return empty(none);
  return el(
    "div.table",
    el(
      "table",
      el(
        "thead",
        el("tr", columns.map(head ?? (({ title, kind = "" }) => el(`th.${kind}`, title)))),
      ),
      el(
        "tbody",
        rows.map((row) =>
          el(
            "tr",
            { key: key(row) },
            columns.map(({ cell, kind = "" }) => el(`td.${kind}`, cell(row))),
          ),
        ),
      ),
    ),
  );
}

/** A table of many rows. The `filterField` searches the `text` of each. */
export function longTable(columns, rows, { text, pageSize = 50, ...options }) {
  const { filter = "", sort = "", page } = route().query;
  const terms = filter.toLowerCase().split(" ").filter(Boolean);
  const found = rows.filter((row) => terms.every((term) => text(row).toLowerCase().includes(term)));
  const order = columns.find(({ title }) => title === sort.replace(/^-/, ""))?.order;
  if (order) found.sort((a, b) => compare(order(a), order(b)) * (sort[0] === "-" ? -1 : 1));
  const last = Math.max(0, Math.ceil(found.length / pageSize) - 1);
  const number = Math.min(Math.max(parseInt(page) || 0, 0), last);
  const start = number * pageSize;
  const shown = found.slice(start, start + pageSize);
  if (rows.length > 0) options.none = "Nothing matches the filter.";
  return [
    table(columns, shown, { ...options, head: (column) => sortingHead(column, sort) }),
    last > 0 &&
      el(
        "div.pager",
        muted(`${start + 1}–${start + shown.length} of ${count(found.length)}`),
        el(
          "button",
          { disabled: number === 0, onclick: () => setQuery({ page: number - 1 }) },
          "Previous",
        ),
        el(
          "button",
          { disabled: number === last, onclick: () => setQuery({ page: number + 1 }) },
          "Next",
        ),
      ),
  ];
}

export const filterField = (placeholder) =>
  el("input.filter", {
    type: "search",
    placeholder,
    ariaLabel: placeholder,
    value: route().query.filter ?? "",
    oninput: ({ target }) => setQuery({ filter: target.value, page: null }),
  });

/** For a list whose pages the API makes. The parameter `page` is then its `page_token`. */
export function pageLinks({ next_page_token: next }, labels = ["Newest", "Older"]) {
  const { page } = route().query;
  return (
    Boolean(page || next) &&
    el(
      "div.pager",
      page && el("a", { href: hrefWith({ page: null }) }, labels[0]),
      next && el("a", { href: hrefWith({ page: next }) }, labels[1]),
    )
  );
}

const compare = (a, b) => (typeof a === "string" ? compareText(a, b) : (a ?? -1) - (b ?? -1));

function sortingHead({ title, kind = "", order }, sort) {
  if (!order) return el(`th.${kind}`, title);
  const [first, second] = kind.includes("number") ? [`-${title}`, title] : [title, `-${title}`];
  const ariaSort = sort === title ? "ascending" : sort === `-${title}` ? "descending" : null;
  return el(
    `th.${kind}`,
    { ariaSort },
    el(
      "button",
      {
        onclick: () => setQuery({ sort: sort === first ? second : first, page: null }),
      },
      title,
    ),
  );
}
