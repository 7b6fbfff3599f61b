// SPDX-License-Identifier: Apache-2.0
// Lists of findings and of what was not checked, for the status and for the doctor.

/* Returns the function that paints findings into `list`; the button `more` shows further ones.
   Elements of findings that stay are kept, so that what is open or has the focus stays too. */
const findingList = (list, more) => {
  const items = new Map();
  let most = LIMITS.findings, latest = [];
  const update = all => {
    latest = all;
    // A button for one more finding would take its room.
    const visible = all.length === most + 1 ? all : all.slice(0, most);
    const kept = new Set();
    for (const [index, finding] of visible.entries()) {
      let key = JSON.stringify([finding.severity, finding.code, subjectsOf(finding)]);
      while (kept.has(key)) key += "+";
      kept.add(key);
      let item = items.get(key);
      if (item === undefined) items.set(key, item = makeFinding(finding));
      item.update(finding);
      if (list.children[index] !== item.element) {
        list.insertBefore(item.element, list.children[index] ?? null);
      }
    }
    for (const [key, item] of items) {
      if (kept.has(key)) continue;
      item.element.remove();
      items.delete(key);
    }
    list.hidden = visible.length === 0;
    const rest = all.length - visible.length;
    more.hidden = rest === 0;
    put(more, rest <= LIMITS.moreFindings ? `Show the other ${number(rest)}`
      : `Show ${LIMITS.moreFindings} more of ${number(rest)}`);
  };
  more.addEventListener("click", () => {
    const first = most;
    most += LIMITS.moreFindings;
    update(latest);
    list.children[first]?.querySelector("button, summary")?.focus();
  });
  return update;
};

/* The members that get a button: the one that a finding is about, or the first of its group. */
const subjectsOf = finding => (finding.member === undefined ? finding.members ?? []
  : [finding.member]).filter(name => members.has(name)).slice(0, LIMITS.subjects);

/* The other members that have the finding, and the age of their words unless those are new. */
const sourceOf = ({ reportedBy, reportedAt }) => {
  if (reportedBy === undefined) return "";
  if (reportedAt === undefined) return `also reported by ${someNames(reportedBy)}`;
  const time = Date.parse(reportedAt);
  return `reported by ${someNames(reportedBy)}${nodeTime() - time > 20000 ? ` ${ago(time)}` : ""}`;
};

/* A command that ends a sentence; a full stop at the very end could be copied with it, and goes. */
const COMMAND = /\b((?:pingctl|systemctl) (?:(?![.,;] | at | and | or ).)+?)(?:\.?$|(?=\. ))/;

const putAdvice = (element, text) => {
  if (element.dataset.text === text) return;
  element.dataset.text = text;
  const parts = text.split(COMMAND);
  element.replaceChildren(...parts.map((part, index) => index % 2 === 0 ? part
    : make("code", { class: "mono" }, part)));
};

const makeFinding = finding => {
  const summary = make("strong"), since = make("span", { class: "since" });
  const advice = make("p", { class: "advice" }), evidence = make("ul");
  const heading = make("summary"), details = make("details", {}, heading, evidence);
  const severity = ["error", "warning"].includes(finding.severity) ? finding.severity : "note";
  const element = make("li", { class: severity },
    make("div", { class: "finding-text" },
      make("p", {}, make("span", { class: "sr" }, `${severity}: `), summary, " ", since),
      advice, details));
  for (const name of subjectsOf(finding)) {
    const button = make("button", { type: "button" }, "Show ", make("bdi", {}, shown(name, 32)));
    button.addEventListener("click", () => reveal(name));
    element.append(button);
  }
  return { element, update: now => {
    put(summary, shown(now.summary, 600));
    putAdvice(advice, shown(now.advice, 600));
    advice.hidden = !now.advice;
    const time = Date.parse(now.since);
    put(since, [Number.isNaN(time) ? "" : ago(time), sourceOf(now)].filter(Boolean).join(" · "));
    since.title = Number.isNaN(time) ? "" : `since ${moment(time)}`;
    const facts = (now.evidence ?? []).slice(0, LIMITS.evidence);
    details.hidden = facts.length === 0;
    put(heading, plural(facts.length, "observation"));
    putSentences(evidence, facts);
  } };
};

/* Makes each sentence an item of `list`, and counts those for which there is no room. */
const putSentences = (list, sentences) => {
  const lines = sentences.slice(0, LIMITS.evidence).map(sentence => shown(sentence, 600));
  const rest = sentences.length - lines.length;
  if (rest > 0) lines.push(`and ${number(rest)} more`);
  while (list.childElementCount > lines.length) list.lastChild.remove();
  for (const [index, line] of lines.entries()) {
    put(list.children[index] ?? list.appendChild(make("li")), line);
  }
};

/* Fills the list below a heading such as "Not checked", and hides both if it is empty. */
const paintUnchecked = (box, sentences) => {
  box.hidden = sentences.length === 0;
  putSentences(box.querySelector("ul"), sentences);
};

const problemsAmong = all => all.filter(finding => finding.severity !== "note");
const toneOf = problems => problems.some(each => each.severity === "error") ? "error" : "warning";
