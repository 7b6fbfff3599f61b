// SPDX-License-Identifier: Apache-2.0
// What the page knows: members, probes, the node's own report, and what is wrong.

let members = new Map();
let version = null, tag = null, asOf = null, self = null;
let report = null, rates = null;
let probes = new Map(), lastProbe = null;
/* The answer to `GET /status`; `null` if the node does not have that route. */
let status = null;
let fetching = null, changedMeanwhile = [], verifyTimer = null, fetchTime = 0;
/* Names of members whose state has changed since they were painted. */
const fresh = new Set();
const noteChange = name => {
  fresh.add(name);
  doctor.outdate("Members have changed since.");
};

const roundTrip = member => member.state !== "alive" || member.self ? undefined
  : probes.get(member.name)?.rttMs;
/* A member that has left is not missing. */
const isMissing = member => member.state !== "alive" && member.state !== "left";

/* Loads the list soon after a change: the list is the truth, events only bring it forward. */
const verify = (signal, delay = Math.max(400, 20 * fetchTime)) => {
  if (verifyTimer !== null) return;
  verifyTimer = setTimeout(() => {
    verifyTimer = null;
    Promise.all([loadMembers(signal), loadHealth(signal)])
      .catch(error => lose(error));
  }, delay);
};

/* The findings come first, because they name the services that have no instance. */
const loadHealth = signal => loadStatus(signal).then(() => services.load(signal));

const loadMembers = signal => fetching ??= (async () => {
  changedMeanwhile = [];
  const begun = performance.now();
  try {
    const answer = await ask("members", { signal, timeout: 20000,
      headers: tag === null ? {} : { "If-None-Match": tag } });
    fetchTime = performance.now() - begun;
    asOf = Date.now();
    if (answer.body !== null) take(answer.body, answer.etag);
    else if (changedMeanwhile.length > 0) tag = null;
    for (const change of changedMeanwhile) apply(change.member);
    if (changedMeanwhile.length > 0) verify(signal);
  } finally {
    fetching = null;
    paint();
  }
})();

const take = (body, etag) => {
  if (self !== null && self !== body.self) startOver();
  self = body.self;
  const next = new Map();
  for (const member of body.members) {
    const before = members.get(member.name);
    if (members.size > 0 && before?.state !== member.state) noteChange(member.name);
    next.set(member.name, member);
  }
  members = next;
  version = body.version;
  tag = etag;
  order = null;
};

/* Applies an event, unless the list is newer. */
const apply = member => {
  const before = members.get(member.name);
  if (before !== undefined && (before.incarnation > member.incarnation
    || before.incarnation === member.incarnation && before.since > member.since)) return;
  if (before?.state !== member.state) noteChange(member.name);
  members.set(member.name, member);
  // No version of the node looks like this list now, so that 304 would be a wrong answer.
  version = tag = null;
  order = null;
  paint();
};

const counted = (body, name) => body.counters[name] ?? 0;
const loadReport = async signal => {
  const { body } = await ask("self", { signal });
  const seconds = report === null ? 0 : body.uptimeSeconds - report.uptimeSeconds;
  const perSecond = name => Math.max(0, (counted(body, name) - counted(report, name)) / seconds);
  rates = seconds <= 0 ? null
    : { received: perSecond("inbox-messages-received"), sent: perSecond("messages-sent") };
  report = body;
  root.dataset.observer = body.observes === undefined ? "no" : "yes";
  if (body.observes !== undefined) absent.add("messages").add("traffic").add("queues");
};

const loadProbes = async signal => {
  if (report?.observes !== undefined) return;
  const path = lastProbe === null ? "probes" : `probes?after=${lastProbe}`;
  const { body } = await ask(path, { signal });
  if (lastProbe !== null && body.last < lastProbe) probes = new Map();
  lastProbe = body.last;
  for (const probe of body.probes) {
    probes.set(probe.name, probe);
    if (body.probes.length <= 8 && probe.rttMs !== undefined) radar.pulse(probe.name, "edge");
  }
  for (const name of probes.keys()) if (!members.has(name)) probes.delete(name);
};

let statusAsked = 0, statusTaken = 0;
/* Loads what is wrong. The node may ask other members first, so that a later answer can come
   earlier: only the latest counts. */
const loadStatus = async signal => {
  statusAsked += 1;
  const number = statusAsked;
  const body = await askIfThere("status", signal);
  if (number < statusTaken) return;
  [status, statusTaken] = [body, number];
  paint();
};

/* The round trips of all live members, the quickest first, and their median. */
const roundTrips = () => {
  const all = [];
  for (const member of members.values()) {
    const value = roundTrip(member);
    if (value !== undefined) all.push(value);
  }
  all.sort((a, b) => a - b);
  return { all, median: all[Math.floor((all.length - 1) / 2)] };
};

const countStates = () => {
  const counts = Object.fromEntries(STATES.map(state => [state, 0]));
  for (const member of members.values()) counts[member.state] = (counts[member.state] ?? 0) + 1;
  return counts;
};

/* Forgets everything: another node answers at this address now. */
const startOver = () => {
  members = new Map();
  probes = new Map();
  report = rates = status = lastProbe = tag = version = null;
  events.length = unshown = 0;
  isPastKnown = false;
  $("events").replaceChildren();
  samples.clear();
  doctor.clear();
};
