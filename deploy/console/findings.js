// What is wrong, each with its evidence and its remedy.

import { el } from "./dom.js";
import { capitalized, count, words } from "./format.js";
import { icon } from "./icons.js";
import { live } from "./live.js";
import { cluster } from "./model.js";
import { remedyControl } from "./remedies.js";
import { route, setQuery } from "./route.js";
import {
  card,
  commandBlock,
  muted,
  notice,
  subjectLink,
  time,
  toneOf,
  withAddresses,
} from "./widgets.js";

/** The API has the worst first. The loss of a zone can cause hundreds. */
const SHOWN_AT_FIRST = 4;

const isAboutBackups = ({ code }) => /^(archive|backup|restore)_/.test(code);

const isAboutConnections = ({ code }) => code === "clients_rejected";

export const urgentFindings = () =>
  (cluster.findings.value ?? []).filter(({ severity }) => severity !== "info");

/** The archive itself can be `ok` while, for example, a scheduled backup is overdue. */
export const backupState = (archiveState) =>
  archiveState === "ok" && urgentFindings().some(isAboutBackups) ? "needs_attention" : archiveState;

export const backupFindingsCard = () => cardOf(isAboutBackups);

export const connectionFindingsCard = () => cardOf(isAboutConnections);

/** The card of the findings of the objects with these ids, or of all. Nothing if there is none. */
export const findingsCard = (ids) =>
  cardOf(({ subject }) => ids?.some((id) => subject.endsWith(id)) ?? true);

function cardOf(isIncluded) {
  const { value = [], error } = cluster.findings;
  if (error && !live.lostAt) return notice("warn", `Could not load the findings. ${error.message}`);
  const findings = value.filter(isIncluded);
  const showsAll = route().query.findings === "all";
  const tools =
    findings.length > SHOWN_AT_FIRST &&
    el(
      "button",
      { onclick: () => setQuery({ findings: showsAll ? null : "all" }) },
      showsAll ? "Show fewer" : `Show all ${count(findings.length)}`,
    );
  return (
    findings.length > 0 &&
    card(
      "Findings",
      { tools },
      (showsAll ? findings : findings.slice(0, SHOWN_AT_FIRST)).map(finding),
    )
  );
}

const withOr = (parts) => parts.map((part, index) => [index > 0 && muted("or"), part]);

const fact = (text) => el("li", `${capitalized(withAddresses(text))}.`);

function finding(found) {
  const { id, code, severity, subject, started_at, evidence, remedy, commands, requests } = found;
  const advice = `${capitalized(withAddresses(remedy))}.`;
  const joined = found.commands_kind === "alternatives" ? withOr : (parts) => parts;
  const controls = (requests ?? []).map((request) => remedyControl(request, advice));
  if (isAboutConnections(found) && route().section !== "latency") {
    const href = `#/latency?by=connections&node=${subject.replace("node:", "")}`;
    controls.unshift(el("a.button", { key: "clients", href }, "See the clients"));
  }
  return el(
    `div.finding.${toneOf(severity)}`,
    { key: id },
    el("span", { title: severity }, icon(toneOf(severity))),
    el(
      "div.account",
      el(
        "div.title",
        el("strong", capitalized(words(code))),
        !subject.startsWith("cluster:") && subjectLink(subject),
        muted("since ", time(started_at)),
      ),
      el("p", `${capitalized(withAddresses(evidence))}.`),
      found.facts && el("ul", found.facts.map(fact)),
      el("p.muted", advice),
      commands.length > 0 &&
        el("details", el("summary", "Commands"), joined(commands.map(commandBlock))),
    ),
    el("div.tools", joined(controls.filter(Boolean))),
  );
}
