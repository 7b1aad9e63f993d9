// "Try it": a form for one operation, the same request as a curl command, and the reply.

import { copyText, el } from "../console/dom.js";
import { curl } from "../console/shell.js";
import { json, statusBadge } from "./text.js";

/** In characters. A stream has no end, and the page must stay usable. */
const REPLY_LIMIT = 500_000;
const SHOWN_HEADERS = /^(etag|location|retry-after|content-type|www-authenticate|x-(?!content).*)$/;

const token = () => document.getElementById("token").value.trim();

export function requestPanel(contract, operation) {
  const inputs = operation.parameters.map((parameter) =>
    ({ parameter, control: controlFor(contract, parameter) }));
  const dryRun = inputs.find(({ parameter }) => parameter.name === "dry_run")?.control;
  const rows = (isRequired) => inputs
    .filter(({ parameter, control }) => !!parameter.required === isRequired && control !== dryRun)
    .map(({ parameter, control }) => el("label", el("code", parameter.name), control));
  const examples = contract.examples(operation.requestBody?.content["application/json"]);
  const body = operation.requestBody?.content["application/json"] &&
    el("textarea", { spellcheck: false, ariaLabel: "Body" });
  const command = el("pre.command");
  const submit = el("button.primary", { type: "submit" });
  const output = el("div.output", { ariaLive: "polite" });
  const copy = el("button", { type: "button", onclick: () => copyText(command) }, "Copy as curl");
  const choice = examples.length > 1 && el("select", { onchange: () => showExample() },
    examples.map(([name]) => el("option", name)));
  const form = el("form.panel",
    el("h2", "Try it"), rows(true),
    rows(false).length > 0 && el("details.more", { open: !body }, el("summary", "Options"), rows(false)),
    choice && el("label", "Example", choice), body, command,
    el("div.actions", submit, copy, dryRun && el("label", dryRun, "Dry run")), output);
  let running = null;

  function showExample() {
    body.value = JSON.stringify(examples[choice ? choice.selectedIndex : 0]?.[1] ?? {}, null, 2);
    body.rows = Math.min(body.value.split("\n").length, 14);
    update();
  }

  function update() {
    const isChange = operation.method !== "GET" && !dryRun?.checked;
    command.textContent = curl(compose(operation, inputs, body), token());
    submit.textContent = running ? "Stop" : isChange ? "Send for real" : "Send";
    submit.classList.toggle("danger", isChange && !running);
  }

  form.addEventListener("input", update);
  form.addEventListener("leave", () => running?.abort());
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (running) return running.abort();
    running = new AbortController();
    update();
    await send(compose(operation, inputs, body), running.signal, output);
    running = null;
    update();
  });
  if (body) showExample(); else update();
  return form;
}

function controlFor(contract, { name, required = false, in: place, schema: reference }) {
  // A change is only planned until the user says otherwise.
  if (name === "dry_run") return el("input", { name, type: "checkbox", checked: true });
  const schema = contract.schema(reference);
  const values = schema.enum ?? schema["x-extensible-enum"]
    ?? (schema.type === "boolean" ? [true, false] : null);
  if (values) {
    return el("select", { name, required },
      !required && el("option"), values.map((value) => el("option", String(value))));
  }
  const input = el("input", { name, required, spellcheck: false, autocomplete: "off" });
  input.placeholder = schema.default ?? "";
  // The browser would resolve `..`, and so send the request to another operation.
  if (place === "path") input.pattern = "(?!\\.+$).*";
  return input;
}

/** The request that the form describes. */
function compose(operation, inputs, body) {
  let path = operation.path;
  const query = new URLSearchParams();
  const headers = {};
  for (const { parameter, control } of inputs) {
    const value = control.type === "checkbox" ? control.checked && "true" : control.value.trim();
    if (parameter.in === "path") {
      path = path.replace(`{${parameter.name}}`, encodeURIComponent(value) || parameter.name.toUpperCase());
    } else if (value && parameter.in === "query") {
      query.set(parameter.name, value);
    } else if (value) {
      headers[parameter.name] = value;
    }
  }
  const search = query.toString().replaceAll("+", "%20");
  const url = location.origin + path + (search && `?${search}`);
  return { method: operation.method, url, headers, body: body?.value.trim() || undefined };
}

async function send({ method, url, headers, body }, signal, output) {
  if (token()) headers.Authorization = `Bearer ${token()}`;
  if (body) headers["Content-Type"] = "application/json";
  const start = performance.now();
  const text = el("pre");
  output.replaceChildren();
  try {
    const response = await fetch(url, { method, headers, body, signal, cache: "no-store" });
    const shown = [...response.headers].filter(([name]) => SHOWN_HEADERS.test(name));
    output.append(
      el("p", statusBadge(response.status), el("span.muted", ` ${Math.round(performance.now() - start)} ms`)),
      el("details.more", el("summary", "Headers"),
        el("pre", shown.map((pair) => pair.join(": ")).join("\n"))),
      text);
    const isWhole = await read(response, text);
    if (!isWhole) {
      output.append(el("p.muted", "The reply was truncated. Use curl to get all of it."));
    } else if (/[/+]json/.test(response.headers.get("Content-Type"))) {
      text.replaceWith(json(text.textContent));
    }
  } catch (error) {
    output.append(el("p.muted", signal.aborted ? "Stopped." : `The request failed: ${error.message}`));
  }
}

/** Shows the body as it arrives. Returns false if it was cut off. */
async function read(response, element) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let length = 0; reader && length < REPLY_LIMIT;) {
    const { value, done } = await reader.read();
    if (done) return true;
    element.append(value.slice(0, REPLY_LIMIT - length));
    length += value.length;
  }
  await reader?.cancel();
  return !reader;
}
