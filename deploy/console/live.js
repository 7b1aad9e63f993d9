// Keeps what the page shows up to date.
//
// A page is a function that calls `read` for the documents that it needs. What the last drawing has
// read is read again after each event of the stream, and at an interval for what has no event. A
// hidden tab reads nothing and has no stream.

import { request, requestAll, stream } from "./api.js";

/** Above so many nodes all times grow with the cluster, so the load on the node stays the same. */
const NODES_AT_FULL_PACE = 100;
const EVENT_LIMIT = 1_000;
/** The read of this path shows whether the node is there. */
const SUMMARY = "/v1/cluster";

/** By path: `{value, error, readAt, isLoading, isOutdated, isUsed}` and the options of `read`. */
const resources = new Map();
/** The arguments of `start`. */
let view, onRefusal;
let isDrawingDue = false;
let timer;
/** The `AbortController` of the stream, while there is one. */
let streaming = null;

/** `events` has the newest first. `lostAt` is the time of the first read that has failed. */
export const live = { events: [], isStreaming: false, lostAt: null };

/** The factor of all intervals. */
export const pace = () =>
  Math.max(1, (resources.get(SUMMARY)?.value?.node_count ?? 0) / NODES_AT_FULL_PACE);

/**
 * Returns `{value, error}` as last read; both are undefined at first. After an error the value
 * stays, unless the object is gone.
 *
 * - `every`: the interval in milliseconds.
 * - `gap`: the least time between two reads while events come, in milliseconds.
 * - `isCostly`: other nodes must answer, or the reply is long. Events then cause no read.
 * - `isList`: the value has the items of all pages.
 */
export function read(path, { every = 5_000, gap = 250, isCostly = false, isList = false } = {}) {
  if (!resources.has(path)) resources.set(path, { readAt: -Infinity });
  return Object.assign(resources.get(path), { every, gap, isCostly, isList, isUsed: true });
}

export const readSummary = () => read(SUMMARY, { every: 2_000 / pace() });

/** Draws the page before the next frame. */
export function redraw() {
  if (isDrawingDue) return;
  isDrawingDue = true;
  requestAnimationFrame(() => {
    isDrawingDue = false;
    for (const resource of resources.values()) resource.isUsed = false;
    view();
    for (const [path, { isUsed }] of resources) if (!isUsed) resources.delete(path);
    poll();
  });
}

/** Something has changed. */
export function invalidate() {
  for (const resource of resources.values()) resource.isOutdated = !resource.isCostly;
  poll();
}

/** `draw` draws the page. `refused` gets the error when the credentials no longer hold. */
export function start(draw, refused) {
  [view, onRefusal] = [draw, refused];
  document.addEventListener("visibilitychange", invalidate);
  redraw();
}

/** Forgets everything, for the next user. */
export function reset() {
  resources.clear();
  Object.assign(live, { events: [], lostAt: null });
  poll();
  redraw();
}

/** Starts the reads that are due, and sets the timer for the next one. */
function poll() {
  clearTimeout(timer);
  if (document.hidden || live.lostAt || !resources.has(SUMMARY)) streaming?.abort();
  if (document.hidden) return;
  let wait = Infinity;
  for (const [path, resource] of resources) {
    if (resource.isLoading || (live.lostAt && path !== SUMMARY)) continue;
    const interval = (resource.isOutdated ? resource.gap : resource.every) * pace();
    const left = resource.readAt + interval - performance.now();
    if (left <= 0) load(path, resource);
    else wait = Math.min(wait, left);
  }
  if (wait < Infinity) timer = setTimeout(poll, wait);
}

async function load(path, resource) {
  Object.assign(resource, { isLoading: true, isOutdated: false });
  try {
    resource.value = await (resource.isList ? requestAll : request)(path);
    resource.error = undefined;
  } catch (error) {
    resource.error = error;
    if (error.status === 404) resource.value = undefined;
  }
  Object.assign(resource, { isLoading: false, readAt: performance.now() });
  if (resources.get(path) !== resource) return;
  if (path === SUMMARY) noteContact(resource.error);
  // Any further request with a bad token would be one more refusal in the audit.
  if (resource.error?.status === 401) onRefusal(resource.error);
  redraw();
}

function noteContact(error) {
  if (error?.status === 403) return onRefusal(error);
  live.lostAt = error ? (live.lostAt ?? Date.now()) : null;
  if (!error && !streaming && !document.hidden) followEvents();
}

/** Runs until the stream ends. The next read of the summary that succeeds starts it again. */
async function followEvents() {
  streaming = new AbortController();
  try {
    for await (const event of stream(`/v1/events?tail=${EVENT_LIMIT}`, streaming)) {
      if (event.type === "stream_started") {
        Object.assign(live, { events: [], isStreaming: true });
      } else {
        live.events.unshift(event);
        live.events.splice(EVENT_LIMIT);
      }
      // The reads that follow draw the page, so many events cause few drawings.
      invalidate();
    }
  } catch {
    // The read of the summary finds out why.
  }
  streaming = null;
  // A stream that was refused must not cause a read, which would ask for the next stream at once.
  if (live.isStreaming && resources.has(SUMMARY)) resources.get(SUMMARY).isOutdated = true;
  live.isStreaming = false;
  poll();
  redraw();
}
