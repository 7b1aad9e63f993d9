// The client of the public REST API. It talks only to the node that has served the page.

/** In milliseconds. A node answers within 3 s even if the node that it asks is silent. */
const READ_TIMEOUT = 6_000;
const CHANGE_TIMEOUT = 30_000;
/** In milliseconds. A node sends an empty line every 15 s. */
const STREAM_TIMEOUT = 40_000;

/** The token lasts as long as the tab. No cookie has it, so no other site can make use of it. */
export const token = {
  get: () => sessionStorage.getItem("token"),
  set: (text) => sessionStorage.setItem("token", text),
  clear: () => sessionStorage.removeItem("token"),
};

/** A refusal with its problem document, or a missing reply with the status 0. */
export class APIError extends Error {
  constructor(status, problem) {
    super(
      problem?.detail ??
        (status ? `The request failed with HTTP status ${status}.` : "The node is not responding."),
    );
    Object.assign(this, { status, problem });
  }
}

/** `path` with those parameters that have a value. */
export function withQuery(path, parameters) {
  const query = Object.entries(parameters)
    .filter(([, value]) => value != null && value !== "")
    .map(([name, value]) => `${name}=${encodeURIComponent(value)}`)
    .join("&");
  return query ? `${path}${path.includes("?") ? "&" : "?"}${query}` : path;
}

async function send(path, { method, headers, body, signal }) {
  headers = { ...headers };
  if (token.get()) headers.Authorization = `Bearer ${token.get()}`;
  if (body) headers["Content-Type"] = "application/json";
  const response = await fetch(path, { method, headers, body, signal, cache: "no-store" });
  if (response.ok) return response;
  throw new APIError(response.status, await response.json().catch(() => null));
}

/** Returns the document of the reply. Throws only `APIError`. */
export async function request(path, { method = "GET", headers, body } = {}) {
  const signal = AbortSignal.timeout(method === "GET" ? READ_TIMEOUT : CHANGE_TIMEOUT);
  try {
    const response = await send(path, { method, headers, body: JSON.stringify(body), signal });
    return await response.json();
  } catch (error) {
    throw error instanceof APIError ? error : new APIError(0);
  }
}

/** The items of all pages of a list. */
export async function requestAll(path) {
  const items = [];
  let next = null;
  do {
    const page = await request(withQuery(path, { page_size: 1_000, page_token: next }));
    items.push(...Object.values(page).find(Array.isArray));
    next = page.next_page_token;
  } while (next);
  return items;
}

/** Yields the documents of a stream until it ends, stalls, or `controller` aborts it. */
export async function* stream(path, controller) {
  const watch = () => setTimeout(() => controller.abort(), STREAM_TIMEOUT);
  let timer = watch();
  try {
    // `EventSource` cannot send a token.
    const { body } = await send(path, {
      headers: { Accept: "application/x-ndjson" },
      signal: controller.signal,
    });
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = "", chunk; !(chunk = await reader.read()).done; ) {
      clearTimeout(timer);
      timer = watch();
      const lines = (rest + chunk.value).split("\n");
      rest = lines.pop();
      yield* lines.filter(Boolean).map((line) => JSON.parse(line));
    }
  } finally {
    clearTimeout(timer);
  }
}
