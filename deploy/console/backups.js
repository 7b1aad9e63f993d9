// The archive: its state, its timeline, and its backups, restore points and schedules.

import { actionButton } from "./actions.js";
import { withQuery } from "./api.js";
import {
  backUp,
  clusterOptions,
  createPoint,
  deleteBackup,
  deletePoint,
  deleteSchedule,
  flushMoments,
  foreign,
  resetArchive,
  restore,
  setSchedule,
  verifyBackup,
} from "./backup-actions.js";
import { timelineCard } from "./backup-timeline.js";
import { select } from "./change-dialog.js";
import { el } from "./dom.js";
import { backupFindingsCard, backupState } from "./findings.js";
import {
  age,
  bytes,
  capitalized,
  count,
  duration,
  plural,
  preciseClock,
  shortOperationID,
} from "./format.js";
import { read } from "./live.js";
import { cluster } from "./model.js";
import { operationsTable } from "./operations.js";
import { route, setQuery } from "./route.js";
import { hasRole } from "./session.js";
import { longTable, table } from "./table.js";
import {
  badge,
  card,
  commandBlock,
  empty,
  facts,
  muted,
  notice,
  pageHead,
  pending,
  requester,
  shardLink,
  time,
  withAddresses,
} from "./widgets.js";

const BACKUPS_PER_PAGE = 10;
/** The timeline has the older ones. */
const FLUSH_LIMIT = 5;
const GAP_LIMIT = 3;
const TROUBLES = {
  degraded: ["warn", "The archive needs attention. "],
  unavailable: ["warn", "The archive is unavailable. "],
  diverged: ["bad", "Archiving has stopped. "],
};

export function backupsPage() {
  const title = "Backups";
  if (!hasRole("admin")) {
    return [
      pageHead({ title }),
      empty("Only an admin can see backups, because they contain all keys."),
    ];
  }
  const source = foreign(route().query.cluster);
  const readOfSource = (path, isList) =>
    read(withQuery(path, { cluster_id: source }), { isList, gap: 1_000 });
  const resource = readOfSource("/v1/archive");
  const archive = resource.value;
  if (!archive) return [pageHead({ title }), pending(resource)];
  if (archive.state === "off") {
    return [
      pageHead({ title, badges: badge("off") }),
      archive.location
        ? notice("info", `Archiving has not started yet: ${archive.message}.`)
        : setupCard(),
    ];
  }
  const [backups, points] = ["/v1/backups", "/v1/restore_points"].map((path) =>
    readOfSource(path, true),
  );
  const contents = {
    archive,
    backups: newestFirst(backups.value, "started_at"),
    points: newestFirst(points.value, "at"),
  };
  const running = cluster.operations.filter((operation) => operation.archive);
  const canRestore = archive.windows.length > 0 || contents.backups.length > 0;
  return [
    pageHead({
      title,
      badges: badge(source ? archive.state : backupState(archive.state)),
      actions: [
        sourceChoice(archive),
        [canRestore && restore(contents), !source && backUp()].map(actionButton),
      ],
    }),
    troubleNotice(archive),
    !source && backupFindingsCard(),
    stateCard(archive),
    running.length > 0 && card("Running", {}, operationsTable(running)),
    canRestore && timelineCard(contents),
    flushesCard(contents),
    card("Backups", {}, backups.value ? backupsTable(contents) : pending(backups)),
    el(
      source ? "div" : "div.pair",
      card(
        "Restore points",
        { tools: !source && archive.is_continuous && actionButton(createPoint()) },
        points.value ? pointsTable(contents) : pending(points),
      ),
      !source && schedulesCard(),
    ),
  ];
}

const newestFirst = (list = [], member) =>
  list.toSorted((a, b) => Date.parse(b[member]) - Date.parse(a[member]));

const setupCard = () =>
  card(
    "This cluster has no archive",
    {},
    el(
      "div.prose",
      el(
        "p",
        "An archive gives you automatic backups and point-in-time recovery. ",
        "To set one up, restart the nodes one at a time with the same archive location: ",
        "an S3 bucket, or a directory that they share.",
      ),
      commandBlock("ember-node --archive-url s3://BUCKET/PREFIX"),
      commandBlock("ember-node --archive-url file:///mnt/archive"),
      el("p", "Until then, this command writes a backup to your own machine:"),
      commandBlock(`emberctl backup create DIRECTORY --endpoints ${location.origin}`),
    ),
  );

/** A location can also have the archives of other clusters. */
function sourceChoice(archive) {
  const options = clusterOptions(archive);
  if (options.length < 2) return null;
  return el(
    "label",
    {
      ariaLabel: "Archive of",
      onchange: ({ target }) => setQuery({ cluster: foreign(target.value), page: null }),
    },
    el("span.muted.minor", "Archive of "),
    select("cluster", options, { chosen: archive.cluster_id }),
  );
}

function troubleNotice({ state, message }) {
  const [tone, verdict] = TROUBLES[state] ?? [];
  return (
    tone &&
    notice(
      tone,
      el("strong", verdict),
      message && `${capitalized(withAddresses(message))}. `,
      "Some of the backups on this page may not be restorable. ",
      state === "diverged" && actionButton(resetArchive()),
    )
  );
}

function stateCard({ location, windows, gaps, is_continuous, last_backup_at, byte_count }) {
  const span = ({ start_at, end_at }) => [time(start_at), " to ", time(end_at)];
  return el(
    "section.card",
    facts(
      ["Location", location ? el("code.id", location) : muted("none on this node")],
      ["Last backup", last_backup_at ? age(last_backup_at) : "never"],
      ...(windows.length > 0
        ? [
            ["Restorable from", time(windows[0].start_at)],
            ["Restorable until", time(windows.at(-1).end_at)],
          ]
        : [["Restorable", is_continuous ? "nothing yet" : "only backups"]]),
      ["Size", bytes(byte_count)],
    ),
    gaps.length > 0 &&
      el(
        "div.spares",
        badge(plural(gaps.length, "gap"), "warn"),
        gaps
          .slice(-GAP_LIMIT)
          .reverse()
          .map((gap) => muted(span(gap))),
        gaps.length > GAP_LIMIT && muted(`and ${count(gaps.length - GAP_LIMIT)} earlier`),
      ),
  );
}

const buttons = (actions) => ({
  title: "",
  kind: "number.whole",
  cell: (row) => actions(row).map((action) => [" ", actionButton(action)]),
});

/** The restore as the button of a row. `name` tells it from those of other rows. */
const restoreOf = (contents, moment, name) => ({
  ...restore(contents, moment),
  title: `Restore ${name}`,
});

function flushesCard(contents) {
  const flushes = flushMoments(contents.archive);
  const columns = [
    { title: "Time", cell: ({ at }) => el("time", { dateTime: at, title: at }, preciseClock(at)) },
    { title: "Age", kind: "corner", cell: ({ at }) => muted(age(at)) },
    {
      title: "Shards",
      kind: "text.whole",
      cell: ({ shards }) =>
        shards.length > 4
          ? plural(shards.length, "shard")
          : el("div.others", shards.map(shardLink)),
    },
    buttons(({ at }) => [
      {
        ...restoreOf(contents, `flush:${at}`, "the keys before a flush"),
        label: "Undo",
        confirmation: "Restore",
      },
    ]),
  ];
  const tools = flushes.length > FLUSH_LIMIT && muted(`${FLUSH_LIMIT} of ${count(flushes.length)}`);
  return (
    flushes.length > 0 &&
    card(
      "Flushes",
      { tools },
      el("div.stacked", table(columns, flushes.slice(0, FLUSH_LIMIT), { key: ({ at }) => at })),
    )
  );
}

const BACKUP_COLUMNS = [
  {
    title: "Backup",
    cell: ({ id, is_base, is_partial, is_damaged }) => [
      el("code", { title: id }, shortOperationID(id)),
      is_base && [" ", el("span.tag", { title: "Needed for point-in-time recovery" }, "base")],
      is_partial && [
        " ",
        el("span.tag", { title: "Does not include slots that were unassigned" }, "partial"),
      ],
      is_damaged && [" ", el("span.tag", { title: "This backup could not be read" }, "damaged")],
    ],
  },
  { title: "Started", kind: "minor", cell: ({ started_at }) => time(started_at) },
  {
    title: "Age",
    kind: "corner",
    cell: ({ age_ms }) => duration(age_ms),
    order: ({ age_ms }) => age_ms,
  },
  {
    title: "Origin",
    kind: "words",
    cell: ({ origin, schedule }) => (schedule ? `${origin} ${schedule}` : origin),
  },
  { title: "Keys", kind: "number.minor", cell: ({ key_count }) => count(key_count) },
  {
    title: "Size",
    kind: "number",
    cell: ({ byte_count }) => bytes(byte_count),
    order: ({ byte_count }) => byte_count,
  },
  {
    title: "Verified",
    kind: "whole",
    cell: ({ verified_at }) =>
      verified_at ? badge(`verified ${age(verified_at)}`, "good") : muted("not verified"),
  },
];

function backupsTable(contents) {
  const actions = (backup) => [
    restoreOf(contents, `backup:${backup.id}`, `backup ${shortOperationID(backup.id)}`),
    verifyBackup(backup),
    !foreign(backup.cluster_id) && deleteBackup(backup),
  ];
  return el(
    "div.stacked",
    longTable([...BACKUP_COLUMNS, buttons(actions)], contents.backups, {
      text: ({ id }) => id,
      pageSize: BACKUPS_PER_PAGE,
      none: "No backups yet.",
    }),
  );
}

function pointsTable(contents) {
  const columns = [
    {
      title: "Name",
      kind: "text",
      cell: ({ name, created_by }) => [name, el("div.hint", "by ", requester(created_by))],
    },
    { title: "Time", kind: "corner", cell: ({ at }) => time(at) },
    buttons((point) => [
      restoreOf(contents, `point:${point.name}`, `point ${point.name}`),
      !foreign(contents.archive.cluster_id) && deletePoint(point),
    ]),
  ];
  const none = "No restore points. Create one before a risky change, such as a deployment.";
  return el("div.stacked", table(columns, contents.points, { key: ({ name }) => name, none }));
}

const SCHEDULE_COLUMNS = [
  {
    title: "Name",
    kind: "text",
    cell: ({ name, keep_count, keep_ms }) => [
      name,
      el(
        "div.hint",
        `keeps the last ${count(keep_count)}`,
        keep_ms > 0 && `, and all from the last ${duration(keep_ms)}`,
      ),
    ],
  },
  { title: "Cron, UTC", kind: "words.corner", cell: ({ cron }) => el("code", cron) },
  { title: "Next", kind: "minor", cell: ({ next_at }) => next_at && time(next_at) },
  buttons((schedule) => [setSchedule(schedule), deleteSchedule(schedule)]),
];

function schedulesCard() {
  const list = read("/v1/backup_schedules", { isList: true });
  const options = {
    key: ({ name }) => name,
    none: "No schedules. Add one to take backups at regular times.",
  };
  return card(
    "Schedules",
    { tools: actionButton(setSchedule()) },
    list.value ? el("div.stacked", table(SCHEDULE_COLUMNS, list.value, options)) : pending(list),
  );
}
