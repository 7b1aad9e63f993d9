// The fragment of the URL is the whole state of a view: `#/nodes/ID?sort=keys`.

import { withQuery } from "./api.js";
import { redraw } from "./live.js";

export function route() {
  const [, path, query] = location.hash.match(/^#?([^?]*)\??(.*)/s);
  // An id goes into the path of requests, so it must not have dots, slashes or escapes.
  const [, section = "", id] = path.split("/").map((part) => part.replace(/[^\w-]/g, "_"));
  return { path: path || "/", section, id, query: Object.fromEntries(new URLSearchParams(query)) };
}

/** The URL of this view with other parameters. Null removes one. */
export function hrefWith(changes) {
  const { path, query } = route();
  return `#${withQuery(path, { ...query, ...changes })}`;
}

/** Changes parameters without an entry in the history of the browser. */
export function setQuery(changes) {
  history.replaceState(null, "", hrefWith(changes));
  redraw();
}
