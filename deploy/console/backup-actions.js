// The changes of backups, restore points and schedules, and the restore. Each is a description as
// in actions.js. `contents` is what a location has of one cluster: `{archive, backups, points}`.

import { request, requestAll, withQuery } from "./api.js";
import { field, select } from "./change-dialog.js";
import { el, patch } from "./dom.js";
import { durationInput, durationText, parseDuration } from "./duration.js";
import { bytes, clock, count, plural, preciseClock, shortID, shortOperationID } from "./format.js";
import { SLOT_COUNT, cluster } from "./model.js";
import { option } from "./shell.js";
import { facts, keyName, muted } from "./widgets.js";

/** In milliseconds. A client sends `FLUSHALL` to one shard after the other. */
const FLUSH_SPREAD = 5_000;
const CONFLICTS = {
  keep: "Keep them",
  replace: "Replace them",
  refuse: "Refuse: needs an empty cluster, and keeps clients out",
};
const PARTS = ["users", "functions", "settings"];

const post = (path, body) => ({ method: "POST", path, body });
const input = (name, value, more) => el("input", { name, value, autocomplete: "off", ...more });
const nameField = (value, placeholder) =>
  field(
    "Name",
    input("name", value, {
      required: true,
      readOnly: Boolean(value),
      pattern: "[\\w.][\\w.\\-]{0,63}",
      placeholder,
    }),
  );

/** The id of a cluster, unless it is this one. */
export const foreign = (id) => (id && id !== cluster.summary.id ? id : undefined);

export const clusterOptions = ({ cluster_ids }) =>
  [...new Set([cluster.summary.id, ...cluster_ids])].map((id) => [
    id,
    foreign(id) ? `Cluster ${shortID(id)}` : "This cluster",
  ]);

/** `{at, shards}`, newest first. Flushes of several shards in a row count as one, at the first. */
export function flushMoments({ flushes }) {
  const moments = [];
  const byTime = (a, b) => Date.parse(a.occurred_at) - Date.parse(b.occurred_at);
  for (const { occurred_at: at, shard_id } of flushes.toSorted(byTime)) {
    const [last] = moments;
    const isNear = last && Date.parse(at) - Date.parse(last.at) <= FLUSH_SPREAD;
    if (isNear && !last.shards.includes(shard_id)) last.shards.push(shard_id);
    else moments.unshift({ at, shards: [shard_id] });
  }
  return moments;
}

export const backUp = () => ({
  label: "Back up now",
  about: "Each primary writes its keys to the archive while clients keep working.",
  role: "admin",
  startsOperation: true,
  request: () => post("/v1/backups", {}),
  command: () => ["backup", "create"],
});

export const verifyBackup = ({ id, cluster_id }) => ({
  label: "Verify",
  title: `Verify backup ${shortOperationID(id)}`,
  about: "Reads the whole backup to check that it is intact. No keys are changed.",
  role: "admin",
  startsOperation: true,
  commandLacksReason: true,
  request: () => post(withQuery(`/v1/backups/${id}/verify`, { cluster_id: foreign(cluster_id) })),
  command: () => ["backup", "verify", id, ...option("--from-cluster", foreign(cluster_id))],
});

const removal = (title, about, path, command) => ({
  label: "Delete",
  title,
  about,
  role: "admin",
  request: () => ({ method: "DELETE", path }),
  command: () => command,
  isDangerous: () => true,
});

export const deleteBackup = ({ id }) =>
  removal(
    `Delete backup ${shortOperationID(id)}`,
    "Deletes the backup's files from the archive. This cannot be undone.",
    `/v1/backups/${id}`,
    ["backup", "delete", id],
  );

export const createPoint = () => ({
  label: "Create point",
  title: "Create a restore point",
  about: "Marks a consistent point in time across all shards. Writes pause briefly.",
  role: "admin",
  needsKey: true,
  fields: () => nameField("", "before-deployment"),
  request: ({ name }) => post("/v1/restore_points", { name }),
  command: ({ name }) => ["restore-point", "create", name],
});

export const deletePoint = ({ name }) =>
  removal(
    `Delete restore point ${name}`,
    "Deletes only the name. You can still restore to the same time.",
    `/v1/restore_points/${name}`,
    ["restore-point", "delete", name],
  );

/** Without a schedule the form asks for a name. */
export const setSchedule = ({ name = "", cron = "0 3 * * *", keep_count = 7, keep_ms } = {}) => ({
  label: name ? "Edit" : "Add schedule",
  title: name ? `Edit schedule ${name}` : undefined,
  confirmation: "Save schedule",
  about: "The cluster takes a backup at these times, and deletes the schedule's old backups.",
  role: "admin",
  fields: () => [
    nameField(name, "nightly"),
    field("Cron expression (UTC)", input("cron", cron, { required: true })),
    field("Backups to keep", input("keep", keep_count, { required: true, type: "number", min: 1 })),
    field(
      "Keep every backup for at least",
      durationInput({
        name: "time",
        value: keep_ms > 0 ? durationText(keep_ms) : "",
        placeholder: "Optional, such as 12h or 30d",
      }),
    ),
  ],
  request: ({ name, cron, keep, time }) => ({
    method: "PUT",
    path: `/v1/backup_schedules/${name}`,
    body: {
      cron,
      keep_count: Number(keep),
      keep_ms: time ? parseDuration(time) : 0,
    },
  }),
  command: ({ name, cron, keep, time }) => [
    ...["backup", "schedule", "set", name, cron, "--keep", keep],
    ...option("--keep-for", time),
  ],
});

export const deleteSchedule = ({ name }) =>
  removal(
    `Delete schedule ${name}`,
    "Stops the scheduled backups. Existing backups are kept.",
    `/v1/backup_schedules/${name}`,
    ["backup", "schedule", "delete", name],
  );

export const resetArchive = () => ({
  label: "Reset archive",
  about:
    "Archiving restarts from the current contents of the archive location. " +
    "First stop any copy of this cluster that writes there.",
  role: "admin",
  request: () => post("/v1/archive/reset"),
  command: () => ["archive", "reset"],
  isDangerous: () => true,
});

/** Pairs of a moment and its label. A moment is `latest`, `time`, or a kind, a colon and a name. */
const momentOptions = ({ archive, backups, points }) => [
  ...(archive.windows.length > 0
    ? [
        ["latest", "As recent as possible"],
        ["time", "A specific time"],
      ]
    : []),
  ...flushMoments(archive).map(({ at }) => [`flush:${at}`, `Before the flush at ${clock(at)}`]),
  ...points.map(({ name, at }) => [`point:${name}`, `Restore point ${name}, ${clock(at)}`]),
  ...backups.map(({ id, started_at }) => [
    `backup:${id}`,
    `Backup ${shortOperationID(id)}, ${clock(started_at)}`,
  ]),
];

/** The member of the request for the chosen moment, its option of `emberctl`, and their value. */
function target({ moment, time }) {
  const [, kind, name] = moment.match(/^(\w+):?(.*)/s);
  if (kind === "backup") return ["backup_id", "--backup", name];
  if (kind === "point") return ["point", "--point", name];
  return ["at", "--at", kind === "time" ? new Date(time).toISOString() : name || kind];
}

/** The value of a field for a local time. */
const localTime = (time) =>
  new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, -1);

/** The source cluster and its moments. The field for a time shows only while it counts. */
function momentFields(contents, moment, time) {
  const { archive } = contents;
  const moments = select("moment", momentOptions(contents), { chosen: moment, required: true });
  const sources = select("source", clusterOptions(archive), { chosen: archive.cluster_id });
  const value = localTime(time ?? Date.parse(archive.windows.at(-1)?.end_at ?? new Date()));
  const when = input("time", value, { type: "datetime-local", step: "any", required: true });
  const whenField = field("Local time", when);
  moments.oninput = () => {
    when.disabled = moments.value !== "time";
    whenField.hidden = when.disabled;
  };
  sources.oninput = async () => {
    const id = sources.value;
    const path = (name) => withQuery(`/v1/${name}`, { cluster_id: foreign(id) });
    patch(moments);
    const options = await Promise.all([
      request(path("archive")),
      requestAll(path("backups")),
      requestAll(path("restore_points")),
    ]).then(
      ([archive, backups, points]) => momentOptions({ archive, backups, points }),
      (error) => [["", error.message]],
    );
    if (sources.value !== id) return;
    patch(moments, [
      ...select("", options.length > 0 ? options : [["", "Nothing to restore"]]).children,
    ]);
    moments.dispatchEvent(new Event("input", { bubbles: true }));
  };
  moments.oninput();
  return [field("From", sources), field("Point in time", moments), whenField];
}

const PART_CHOICES = [
  ["", "Only into a new, empty cluster"],
  ["with", "Restore"],
  ["skip", "Skip"],
];

const CREDENTIAL_CHOICES = [
  ["", "Disabled, and without tokens"],
  ["revive", "As they were, even if revoked since"],
];

const chosenParts = (values, choice = "with") => PARTS.filter((part) => values[part] === choice);

/** The form begins with `moment`. `time` is in Unix milliseconds, for the moment `time`. */
export const restore = (contents, moment, time) => ({
  label: "Restore",
  title: "Restore keys",
  about: "Restores keys as they were at the chosen time. Keys created since then are kept.",
  role: "admin",
  startsOperation: true,
  fields: () => [
    momentFields(contents, moment, time),
    field("Pattern", input("pattern", "", { placeholder: "Optional, such as session:*" })),
    field("Database", input("database", "", { type: "number", min: 0, placeholder: "Optional" })),
    field(
      "Existing keys",
      select("on_conflict", Object.entries(CONFLICTS), {
        chosen: foreign(contents.archive.cluster_id) ? "refuse" : "keep",
      }),
    ),
    PARTS.map((name) => field(`Saved ${name}`, select(name, PART_CHOICES))),
    field("Restored users", select("credentials", CREDENTIAL_CHOICES)),
  ],
  request(values) {
    const [member, , value] = target(values);
    const parts = chosenParts(values);
    const skipped = chosenParts(values, "skip");
    return post("/v1/restores", {
      [member]: value,
      cluster_id: foreign(values.source),
      pattern: values.pattern || undefined,
      database: values.database ? Number(values.database) : undefined,
      on_conflict: values.on_conflict,
      with: parts.length > 0 ? parts : undefined,
      skip: skipped.length > 0 ? skipped : undefined,
      revive_credentials: values.credentials ? true : undefined,
    });
  },
  command: (values) => [
    ...["restore", ...target(values).slice(1)],
    ...option("--from-cluster", foreign(values.source)),
    // A leading dash would begin an option. With a backslash the pattern means the same.
    ...option("--match", values.pattern.replace(/^-/, "\\-")),
    ...option("--database", values.database),
    ...option("--on-conflict", values.on_conflict !== "refuse" && values.on_conflict),
    ...chosenParts(values).flatMap((part) => ["--with", part]),
    ...chosenParts(values, "skip").flatMap((part) => ["--skip", part]),
    ...(values.credentials ? ["--revive-credentials"] : []),
  ],
  preview: (plan) => plan.restore && restoreCounts(plan.restore, plan.replaced_keys),
  isDangerous: (values) =>
    values.on_conflict === "replace" ||
    chosenParts(values).length > 0 ||
    Boolean(values.credentials),
});

/** The counts of a restore, or of its dry run, as pairs for `facts`. */
export const restoredKeys = (counts) =>
  ["Created", "Replaced", "Kept", "Expired"].map((name) => [
    name,
    count(counts[`keys_${name.toLowerCase()}`]),
  ]);

const restoreCounts = (counts, replaced) =>
  el(
    "div.forecast",
    el(
      "p",
      el("strong", counts.is_complete ? plural(counts.key_count, "key") : "The keys"),
      counts.is_complete && ` with ${bytes(counts.byte_count)},`,
      ` as of ${preciseClock(counts.at)}. `,
      counts.with && `The restore also includes the ${counts.with.join(", ")}. `,
      !counts.is_complete &&
        muted(`Timed out after ${count(counts.slots_counted)} of ${count(SLOT_COUNT)} slots.`),
    ),
    counts.is_complete && facts(...restoredKeys(counts)),
    replaced && el("p", "It overwrites existing keys, such as:"),
    replaced &&
      el(
        "ul",
        replaced.map((name) => el("li", keyName(name))),
      ),
  );
