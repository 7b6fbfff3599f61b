// SPDX-License-Identifier: Apache-2.0
// What is wrong, in words, before anything else.

const paintFindings = findingList($("findings"), $("more-findings"));

/* Orders the tones of badges, the worst first. */
const rankOfTone = tone => ["dead", "suspect", "left", "alive"].indexOf(tone);

/* One button each for the sites, services and queues, which counts their states. */
const overview = (() => {
  const cards = ["sites", "services", "queues"];
  const buttons = new Map(cards.map(id => [id, make("button", { type: "button", hidden: "" })]));
  for (const [id, button] of buttons) button.addEventListener("click", () => $(id).focus());
  $("overview").append(...buttons.values());

  /* `part` is `null` for a hidden card. `states` has a tone and a word for each entry, if known. */
  const set = (id, part) => {
    buttons.get(id).hidden = part === null;
    $("overview").hidden = [...buttons.values()].every(button => button.hidden);
    if (part === null) return;
    const counts = new Map();
    for (const [tone, word] of part.states ?? []) {
      counts.set(word, [tone, (counts.get(word)?.[1] ?? 0) + 1]);
    }
    const rank = ([, [tone]]) => rankOfTone(tone);
    buttons.get(id).replaceChildren(make("strong", {}, part.label), ...part.states === undefined
      ? [make("span", { class: "badge left" }, "not known")]
      : [...counts].sort((a, b) => rank(a) - rank(b)).map(([word, [tone, count]]) =>
        make("span", { class: `badge ${tone}` }, `${number(count)} ${word}`)));
  };
  return { set };
})();

const countMissing = () => [...members.values()].filter(isMissing).length;

/* What is wrong according to the node. Without `/status`, only the states of members tell. */
const findings = () => {
  if (status !== null) return status.findings;
  return [...members.values()].filter(isMissing).map(member => ({
    code: member.state, severity: member.state === "dead" ? "error" : "warning",
    member: member.name, since: member.since, advice: "", evidence: [],
    summary: `${member.name} ${kindOf(`member-${member.state}`)[2] || "is not alive"}.` }));
};

/* What the node could not check, and what only the page knows to be unchecked. */
const doubts = () => [...status?.unchecked ?? [],
  ...root.dataset.link === "lost" ? ["What has happened since the connection was lost."] : [],
  ...doctor.verdict() === "unknown" && !doctor.isOld()
    ? ["The doctor could not check everything; see below."] : []];

const firstRecovering = () => root.dataset.link === "lost" ? undefined
  : (status?.promises ?? []).find(promise => promise.state === "recovering");
const isRecovering = () => firstRecovering() !== undefined;

/* The tone and the title of the banner. "No problems found" needs the word of a node that still
   answers, and no word of the doctor against it. */
const headline = (wrong, missing) => {
  if (wrong.length > 0) {
    return [toneOf(wrong),
      wrong.length === 1 ? "One thing is wrong" : `${number(wrong.length)} things are wrong`];
  }
  if (missing > 0) {
    return ["warning",
      missing === 1 ? "One member does not respond" : `${number(missing)} members do not respond`];
  }
  if (doctor.verdict() === "wrong") return ["warning", "The doctor’s last run found a problem"];
  if (isRecovering()) {
    return ["unknown", firstRecovering().subject === "queue" ? "Waiting" : "Recovering"];
  }
  if (doubts().length > 0) return ["unknown", "Not known"];
  if (status === null) return ["ok", "No member is missing"];
  return status.ok && (status.verdict ?? "well") === "well" ? ["ok", "No problems found"]
    : ["unknown", "Not known"];
};

const paintStatus = () => {
  const counts = countStates();
  const all = findings();
  const wrong = problemsAmong(all);
  const [tone, title] = headline(wrong, members.size - counts.alive - counts.left);
  $("status").dataset.tone = tone;
  put($("status-title"), title);
  put($("status-note"), statusNote(counts));
  document.title = `${root.dataset.link === "lost" ? "lost: " : wrong.length > 0
    ? `${number(wrong.length)} wrong: ` : tone === "unknown" ? `${title.toLowerCase()}: ` : ""}${
    shown(self || report?.name || "", 40)} · pingd`;
  paintFindings(all);
  put($("unchecked").querySelector("strong"), isRecovering() ? "Not well yet" : "Not checked");
  paintUnchecked($("unchecked"), doubts());
  paintUnchecked($("unseen"), tone === "ok" ? [] : status?.unseen ?? []);
};

const statusNote = counts => {
  const parts = [];
  const here = members.size - counts.left;
  if (report?.observes !== undefined && !report.ready) {
    return members.size === 0 ? "No member has responded yet."
      : "No member responds. The list below is the last one that was known.";
  }
  if (here <= 1 && report?.observes === undefined) parts.push(`No other member is known yet${report === null ? ""
    : `; others join with --join ${shown(report.address, 60)}`}.`);
  else if (counts.alive === here) parts.push(`All ${number(here)} members are alive.`);
  else {
    const others = Object.entries(counts).filter(([state, count]) => count > 0
      && state !== "alive" && state !== "left").map(([state, count]) =>
      `${number(count)} ${shown(state, 20)}`);
    parts.push(`${number(counts.alive)} of ${number(here)} members are alive, ${
      others.join(", ")}.`);
  }
  const missing = status?.reports?.missing ?? [];
  if (missing.length > 0) parts.push(`The findings of ${someNames(missing)} are old or missing.`);
  if (report !== null) {
    parts.push(report.leaving ? "This node is leaving the cluster."
      : `This node has been running for ${roughly(report.uptimeSeconds)}${
        report.healthScore === 0 ? "" : `, and slow: health score ${report.healthScore}`}.`);
  }
  return parts.join(" ");
};
