// SPDX-License-Identifier: Apache-2.0
// The stream of events: messages, and what happens to members, the past included.

const events = [];
let unshown = 0, isPaused = false, held = 0;
/* Whether the events from before the page was opened are in the list. */
let isPastKnown = false;
const topics = new Set(["game", "message", "event", "member"]);
const GAPS = { forgotten: "Some events are missing, because the node keeps only the newest.",
  restarted: "The node restarted; events from that time are missing.",
  undelivered: "Some user events may not have reached the node.",
  "unknown-number": "The node has restarted the numbers of its events.",
  "too-slow": "Some events are missing, because too many came at the same time." };
/* For each type of event about a member: a label, its colour, and words that follow the name. */
const KINDS = { "member-join": ["joined", "alive", "has joined"],
  "member-update": ["updated", "left", "has new tags"],
  "member-suspect": ["suspect", "suspect", "does not respond, and is suspect"],
  "member-alive": ["alive", "alive", "is alive again"],
  "member-dead": ["dead", "dead", "is dead"], "member-leave": ["left", "left", "has left"],
  "name-conflict": ["conflict", "dead", "is the name of two nodes"] };
const kindOf = type => KINDS[type] ?? [shown(type, 12), "left", ""];

const memberEvent = (type, at, member) => ({ topic: "member", kind: type, at: Date.parse(at),
  from: member.name, key: `${type} ${member.incarnation} ${member.name}` });
const messageEvent = (type, message) => ({
  topic: type === "ping" || type === "pong" ? "game" : "message", kind: type,
  at: Date.parse(message.receivedAt), from: message.from, message, key: message.seq });

const userEvent = (event, id) => ({ topic: "event", kind: "event", at: Date.parse(event.at),
  from: event.from, message: event, key: `event ${id}` });

const serviceEvent = ({ at, service, instance }, id) => ({ topic: "member", kind: "service",
  at: Date.parse(at), key: `service ${id}`, tone: toneOfHealth(instance.health),
  summary: `${service} at ${[instance.member, instance.id].filter(Boolean).join("/")}: `
    + `${instance.health}. ${instance.reason ?? ""}` });

const log = event => {
  events.push(event);
  if (events.length > LIMITS.events) events.shift();
  unshown += 1;
  held += isPaused ? 1 : 0;
  paint();
};

/* Puts what happened before the page was opened below what has happened since. */
const loadPast = async signal => {
  if (isPastKnown) return;
  isPastKnown = true;
  const userEvents = pastUserEvents(signal).then(addPast);
  const [changes, messages] = await Promise.all([askIfThere("history?limit=200", signal),
    newestMessages(100, signal)]);
  addPast([...(changes?.entries ?? []).map(entry => ({ ...memberEvent(entry.type, entry.at,
    { name: entry.member, incarnation: entry.incarnation }), summary: entry.summary })),
  ...messages.map(message => messageEvent(["ping", "pong"].includes(message.key) ? message.key
    : "message", message))]);
  await userEvents;
};

const addPast = past => {
  const present = new Set(events.map(event => event.key));
  const missing = past.filter(event => !present.has(event.key) && !Number.isNaN(event.at));
  if (missing.length === 0) return;
  events.unshift(...missing);
  events.sort((a, b) => a.at - b.at);
  events.splice(0, events.length - LIMITS.events);
  paintEvents(true);
};

/* The newest user events that the node keeps, from a second stream. That stream does not tell when
   it has caught up, so it ends at the place of the first stream, or after two quiet seconds. */
const pastUserEvents = async signal => {
  const past = [], last = BigInt(lastEvent ?? 0), done = new AbortController();
  const stop = () => done.abort();
  let timer = null;
  signal.addEventListener("abort", stop);
  try {
    const response = await ask("events?after=0&types=user-event", { streamed: true,
      signal: done.signal, timeout: 10000, headers: { Accept: "text/event-stream" } });
    await read(response.body.getReader(), done.signal, (type, text, id) => {
      clearTimeout(timer);
      timer = setTimeout(stop, 2000);
      if (id === null) return;
      if (type === "user-event" && BigInt(id) <= last) past.push(userEvent(JSON.parse(text), id));
      if (past.length > LIMITS.pastEvents) past.shift();
      if (BigInt(id) >= last) stop();
    });
  } catch { /* The stream was stopped, or has broken off. */ }
  clearTimeout(timer);
  stop();
  return past;
};

/* The node lists messages from the oldest, and answers a number above all with the next one. */
const newestMessages = async (count, signal) => {
  const end = await askIfThere(`messages?after=${Number.MAX_SAFE_INTEGER}&limit=1`, signal);
  if (!end?.next) return [];
  const after = Math.max(0, end.next - 1 - count);
  return (await askIfThere(`messages?after=${after}&limit=${count}`, signal))?.messages ?? [];
};

const lineOf = event => {
  const [label, tone] = event.topic === "member" ? kindOf(event.kind) : [event.kind, event.kind];
  const words = make("p");
  if (event.topic === "gap") {
    words.append(GAPS[event.reason] ?? "Some events are missing.");
  } else if (event.summary !== undefined) {
    words.append(shown(event.summary, LIMITS.text));
  } else if (event.topic === "member") {
    words.append(make("strong", {}, named(event.from)), ` ${kindOf(event.kind)[2]}`);
  } else if (event.topic === "sent") {
    words.append(make("bdi", { class: "payload" }, shown(event.text, LIMITS.text)),
      ` ${event.words}`);
  } else if (event.kind === "event") {
    const { name, bytes, base64 } = event.message;
    words.append(make("strong", {}, shown(name, 60)), " ");
    if (bytes > 0) words.append(make("bdi", { class: "payload" },
      base64 ? payload(event) : plural(bytes, "byte")), " ");
    if (event.from) words.append(make("span", { class: "muted" }, "from "),
      make("strong", {}, named(event.from)));
  } else {
    const value = event.topic === "game" && /"value":\s*(\d+)/.exec(event.message.text ?? "");
    if (value) words.append(make("span", { class: "value" }, value[1]));
    else words.append(make("bdi", { class: "payload" }, payload(event)));
    const isUnnamed = event.from === undefined || event.from === null;
    words.append(make("span", { class: "muted" }, isUnnamed ? " sender unknown, " : " from "));
    if (!isUnnamed) words.append(make("strong", {}, named(event.from)), " ");
    // Only a packet is worth a word, because such a message may get lost.
    if (event.message.via === "packet") words.append(make("span", { class: "muted" }, "by UDP"));
  }
  return make("li", {}, make("time", { datetime: new Date(event.at).toISOString() },
    moment(event.at)), make("span", { class: `kind ${event.tone ?? tone}` }, label), words);
};

/* The text as it came, not the decoded value: its numbers may be larger than a browser's. */
const payload = ({ message }) => {
  if (message.text !== undefined && message.text !== null) return shown(message.text, LIMITS.text);
  if (message.base64) return `${plural(message.bytes, "byte")}: ${shown(message.base64, 60)}`;
  return `${plural(message.bytes, "byte")}, number ${message.seq} in /messages`;
};

const fits = event => topics.has(event.topic) || event.topic === "gap" || event.topic === "sent";
const paintEvents = (anew = false) => {
  const list = $("events");
  put($("stream-note"), isPaused ? `paused, ${number(held)} newer` : "newest first");
  if (isPaused && !anew) return;
  if (anew) list.replaceChildren();
  const since = anew ? events : events.slice(-Math.min(unshown, events.length));
  if (unshown > 0 || anew) {
    const lines = since.filter(fits).slice(-LIMITS.eventsShown).reverse().map(lineOf);
    list.prepend(...lines);
    while (list.childElementCount > LIMITS.eventsShown) list.lastChild.remove();
    unshown = 0;
  }
  $("no-events").hidden = list.childElementCount > 0;
};
for (const box of $("topics").querySelectorAll("input")) {
  box.addEventListener("change", () => {
    if (box.checked) topics.add(box.value); else topics.delete(box.value);
    paintEvents(true);
  });
}
$("pause").addEventListener("click", () => {
  isPaused = !isPaused;
  held = 0;
  $("pause").setAttribute("aria-pressed", isPaused);
  put($("pause"), isPaused ? "Resume" : "Pause");
  paintEvents(!isPaused);
});

// News for screen readers.

let spoken = [], speakTimer = null;
const say = text => {
  spoken.push(text);
  speakTimer ??= setTimeout(() => {
    speakTimer = null;
    const rest = spoken.length - 3;
    put($("say"), spoken.slice(0, 3).join(" ") + (rest > 0 ? ` And ${rest} more changes.` : ""));
    spoken = [];
  }, 1000);
};
const tell = (type, name) => {
  if (type !== "member-update") say(`${shown(name, 40)} ${kindOf(type)[2]}.`);
};
