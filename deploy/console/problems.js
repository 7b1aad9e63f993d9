// What is wrong, each with its evidence and its remedy.

import { el } from "./dom.js";
import { capitalized, count, words } from "./format.js";
import { icon } from "./icons.js";
import { live } from "./live.js";
import { cluster } from "./model.js";
import { remedyControl } from "./remedies.js";
import { route, setQuery } from "./route.js";
import { card, commandBlock, muted, notice, subjectLink, time, toneOf } from "./widgets.js";

/** The API has the worst first. The loss of a zone can cause hundreds. */
const SHOWN_AT_FIRST = 4;

/** The card of the problems of the objects with these ids, or of all. Nothing if there is none. */
export function problemsCard(ids) {
  const { value = [], error } = cluster.problems;
  if (error && !live.lostAt) return notice("warn", `The problems are not known. ${error.message}`);
  const problems = value.filter(({ subject }) => ids?.some((id) => subject.endsWith(id)) ?? true);
  const showsAll = route().query.problems === "all";
  const tools =
    problems.length > SHOWN_AT_FIRST &&
    el(
      "button",
      { onclick: () => setQuery({ problems: showsAll ? null : "all" }) },
      showsAll ? "Show fewer" : `Show all ${count(problems.length)}`,
    );
  return (
    problems.length > 0 &&
    card(
      "Problems",
      { tools },
      (showsAll ? problems : problems.slice(0, SHOWN_AT_FIRST)).map(problem),
    )
  );
}

function problem({ id, code, severity, subject, began_at, evidence, remedy, commands, requests }) {
  const advice = `${capitalized(remedy)}.`;
  return el(
    `div.problem.${toneOf(severity)}`,
    { key: id },
    el("span", { title: severity }, icon(toneOf(severity))),
    el(
      "div.account",
      el(
        "div.title",
        el("strong", capitalized(words(code))),
        !subject.startsWith("cluster:") && subjectLink(subject),
        muted("since ", time(began_at)),
      ),
      el("p", `${capitalized(evidence)}.`),
      el("p.muted", advice),
      commands.length > 0 && el("details", el("summary", "Commands"), commands.map(commandBlock)),
    ),
    el(
      "div.tools",
      requests?.map((request) => remedyControl(request, advice)),
    ),
  );
}
