// The dialog of a change: a form, the plan of a dry run, and the same step as commands. The change
// can be confirmed only while the plan is that of the form, and has no blocker. A maintenance may
// have some, because it waits for them.

import { request, token, withQuery } from "./api.js";
import { openDialog } from "./dialog.js";
import { el, patch } from "./dom.js";
import { capitalized, plural, slotCount, slotRanges, words } from "./format.js";
import { invalidate } from "./live.js";
import { curl, quoted } from "./shell.js";
import { commandBlock, muted, notice, shardLink, subjectLink, withAddresses } from "./widgets.js";

/** In milliseconds: the pause in typing after which the plan is asked for. */
const TYPING_DELAY = 250;
/** Enough to outlast the election of a leader. */
const TRY_LIMIT = 4;

export const field = (label, control) => el("label.field", label, control);

/** `options` has pairs of a value and a label, or texts that are both. */
export const select = (name, options, { chosen = "", required } = {}) =>
  el(
    "select",
    { name, required },
    options
      .map((one) => (Array.isArray(one) ? one : [one, one]))
      .map(([value, label]) => el("option", { value, selected: value === chosen }, label)),
  );

/** `action` is described in actions.js. */
export const openChange = (action) => new ChangeDialog(action).plan();

class ChangeDialog {
  /** For the present form: `{values, change, key}`, and then `plan` or `error`. */
  attempt = null;
  /** The last dry run. A node counts keys for one at a time, so the next one waits for it. */
  dryRun = Promise.resolve();
  isSending = false;
  /** The risk that the user has accepted for the present form. */
  overrides = [];

  constructor(action) {
    this.action = action;
    this.output = el("div.output");
    this.form = el(
      "form",
      {
        oninput: ({ target }) => {
          if (target.name !== "reason") this.overrides = [];
          this.plan(TYPING_DELAY);
        },
        onkeydown: (event) => this.guardEnter(event),
        onsubmit: (event) => this.submit(event),
      },
      el("h2", action.title ?? action.label),
      el("p.muted", action.about),
      el(
        "div.fields",
        action.fields?.(),
        field(
          "Reason",
          el("input", {
            name: "reason",
            maxLength: 200,
            required: action.needsReason,
            autocomplete: "off",
            placeholder: action.needsReason
              ? "Shown to other operators"
              : "Optional, for the audit log",
          }),
        ),
      ),
      this.output,
    );
    this.dialog = openDialog("change", action.title ?? action.label, this.form);
  }

  /** `remark` says why there is a new plan. */
  async plan(delay = 0, remark = null) {
    const values = Object.fromEntries(new FormData(this.form));
    const attempt = (this.attempt = this.form.checkValidity()
      ? { values, change: this.change(values), key: randomKey(), remark }
      : null);
    this.draw();
    await sleep(delay);
    await this.dryRun.catch(() => {});
    if (!attempt || attempt !== this.attempt) return;
    try {
      if (this.action.refresh) {
        await this.action.refresh();
        attempt.change = this.change(values);
      }
      const path = withQuery(attempt.change.path, { dry_run: true });
      this.dryRun = sendWithRetries({ ...attempt.change, path });
      attempt.plan = await this.dryRun;
    } catch (error) {
      attempt.error = error;
    }
    this.draw();
  }

  change(values) {
    const change = this.action.request(values);
    return { ...change, path: withQuery(change.path, { override: this.overrides.join() }) };
  }

  /** A button for each risk that blocks the plan. It plans again, and changes nothing yet. */
  get overrideButtons() {
    const { plan, error } = this.attempt ?? {};
    const blockers = error?.problem?.blockers ?? plan?.blockers ?? [];
    const codes = blockers
      .filter(({ code, override }) => code === override)
      .map(({ code }) => code);
    const accept = (code) => {
      this.overrides = [...this.overrides, code];
      this.plan(0, "You have overridden a blocker. The risk is now listed as a warning.");
    };
    return [...new Set(codes)].map((code) =>
      el(
        "button",
        { key: code, type: "button", onclick: () => accept(code) },
        `Override: ${words(code)}`,
      ),
    );
  }

  get canSubmit() {
    const plan = this.attempt?.plan;
    if (this.isSending || !plan) return false;
    if (this.action.verdict) return !this.attempt.error?.problem?.blockers?.length;
    return plan.blockers.length === 0 && plan.steps.length > 0;
  }

  get isDangerous() {
    if (this.overrides.length > 0) return true;
    return this.attempt && this.action.isDangerous?.(this.attempt.values);
  }

  /** People press Enter in a field to see the plan. Only the button confirms a dangerous change. */
  guardEnter(event) {
    const isInField = event.target.matches("input, select");
    if (event.key === "Enter" && isInField && this.isDangerous) event.preventDefault();
  }

  async submit(event) {
    event.preventDefault();
    if (!this.canSubmit) return;
    const {
      action,
      attempt,
      attempt: { values, plan, key },
    } = this;
    const change = { headers: {}, ...attempt.change, ...action.pin?.(plan, values) };
    if (values.reason) change.headers["X-Reason"] = asHeader(values.reason);
    // If the reply is lost, a second click starts no second operation.
    if (action.startsOperation || action.needsKey) change.headers["Idempotency-Key"] = key;
    [this.isSending, attempt.error] = [true, null];
    this.draw();
    try {
      const reply = await sendWithRetries(change);
      this.dialog.close();
      if (action.startsOperation) location.hash = `#/operations/${reply.id}`;
    } catch (error) {
      attempt.error = error;
      if (error.status === 412)
        this.plan(0, "The cluster has changed, so nothing was done. This is the new plan.");
    }
    this.isSending = false;
    invalidate();
    this.draw();
  }

  draw() {
    const { action, attempt, isDangerous } = this;
    patch(
      this.output,
      el("h3", "Plan"),
      el(
        "div.plan",
        { ariaLive: "polite" },
        attempt ? planView(attempt, action) : muted("Fill in the form to see the plan."),
      ),
      attempt && commands(action, attempt, this.overrides),
      el(
        "div.buttons",
        el("button", { type: "button", onclick: () => this.dialog.close() }, "Close"),
        this.overrideButtons,
        el(
          `button.primary${isDangerous ? ".danger" : ""}`,
          { disabled: !this.canSubmit },
          action.confirmation ?? action.label,
        ),
      ),
    );
  }
}

/** All changes here can be repeated: each has a key, or sets a state. */
async function sendWithRetries(change) {
  for (let count = 1; ; count += 1) {
    try {
      return await request(change.path, change);
    } catch (error) {
      if (!error.problem?.retryable || count === TRY_LIMIT) throw error;
      await sleep(error.problem.retry_after_ms ?? 500);
    }
  }
}

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function planView({ values, plan, error, remark }, { title, describe, preview, verdict }) {
  const blockers = error?.problem?.blockers ?? plan?.blockers ?? [];
  const isRefused = error?.problem?.blockers?.length > 0;
  return [
    remark && notice("info", remark),
    !plan && !error && muted("Running a dry run…"),
    plan && verdict?.(plan, isRefused),
    plan && preview?.(plan),
    plan?.steps.length === 0 &&
      blockers.length === 0 &&
      !verdict &&
      muted("There is nothing to do."),
    plan?.steps.length > 0 &&
      (describe?.(plan, values) ??
        el(
          "ol.steps",
          plan.steps.map((one) => el("li", stepView(one, title))),
        )),
    plan?.warnings.map((warning) => notice("warn", `${capitalized(withAddresses(warning))}.`)),
    blockers.map((one) =>
      notice(
        verdict && !isRefused ? "warn" : "bad",
        subjectLink(one.subject),
        `: ${withAddresses(one.message)}`,
      ),
    ),
    error && blockers.length === 0 && notice("bad", withAddresses(error.message)),
  ];
}

/** A step as a sentence. `title` is that of the change. */
export function stepView({ action, subject, shard_id, slots, slot_count, reason }, title) {
  const [it, shard] = [subjectLink(subject), shard_id ? shardLink(shard_id) : "its shard"];
  const slotsMoved = plural(slots ? slotCount(slots) : slot_count, "slot");
  const sentence = {
    // These two do not say whether they pause or resume.
    automate: title,
    update_operation: title,
    move_slots: [
      `Move ${slotsMoved}`,
      subject !== "shard:" && [" to ", it],
      slots && muted(` ${slotRanges(slots)}`),
    ],
    add_replica: ["Make ", it, " a replica of ", shard],
    release_replica: ["Release ", it, " from ", shard],
    hand_over: ["Fail shard ", shard, " over to ", it],
    set_spec: "Store the spec",
    back_up: "Back up all shards",
    import_keys: ["Import the keys of shard ", it],
    export_keys: ["Copy the keys to ", it, ", and keep them current"],
    set_backup_schedule: ["Store the schedule ", it],
    reset_archive: "Reset the archive",
  }[action];
  return [
    sentence ?? [`${capitalized(words(action))} `, it],
    reason && muted(`: ${withAddresses(reason)}`),
  ];
}

function commands(action, { values, change: { method, path, body } }, overrides) {
  const { reason } = values;
  const flags = reason && !action.commandLacksReason ? ["--reason", reason] : [];
  flags.push(...overrides.flatMap((code) => ["--override", code]));
  const line = (words) => words.map(quoted).join(" ");
  const command =
    action.commandLine?.(values) ??
    (action.command && line(["emberctl", ...action.command(values)]));
  const emberctl = [command, line(["--endpoints", location.origin, ...flags])];
  const headers = reason ? { "X-Reason": reason } : {};
  return [
    command && [
      el("h3", "Equivalent emberctl command"),
      commandBlock(emberctl.join(" \\\n  ")),
    ],
    el("h3", "Equivalent curl command"),
    commandBlock(
      curl(
        { method, url: location.origin + path, headers, body: JSON.stringify(body, null, 1) },
        token.get(),
      ),
    ),
  ];
}

/** `crypto.randomUUID` needs https. */
const randomKey = () => `console-${crypto.getRandomValues(new Uint32Array(3)).join("-")}`;

/** A header field takes one character for each byte. */
const asHeader = (text) => String.fromCharCode(...new TextEncoder().encode(text));
