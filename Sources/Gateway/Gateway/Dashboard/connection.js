// SPDX-License-Identifier: Apache-2.0
// The connection to the node: the stream of events, regular questions, and what happens when it
// breaks.

let link = null, lastEvent = null, heardAt = null, failures = 0, retryAt = null;
let wake = () => {};
const heard = () => { heardAt = Date.now(); };
const lose = error => link?.abort(error);

const HIDDEN = new Error("The page is hidden.");
const AGAIN = new Error("The node asks to come back immediately.");

const run = async () => {
  for (;;) {
    link = new AbortController();
    try {
      await session(link.signal);
    } catch (error) {
      link.abort(error);
      clearTimeout(verifyTimer);
      verifyTimer = null;
      if (error?.status === 401 || error?.code === "not-permitted") {
        await locked(error);
        continue;
      }
      if (error === HIDDEN) {
        show("paused");
        if (document.hidden) await new Promise(done => { wake = done; });
        continue;
      }
      failures += 1;
      const wait = error === AGAIN ? 0
        : Math.min(15000, 1000 * 2 ** Math.min(failures - 1, 4)) * (0.75 + 0.5 * Math.random());
      if (wait > 0) await waitToRetry(wait, error);
    }
  }
};

/* The events without a payload, which every user of the node's machine may read. */
const STATUS_EVENTS = "events?types=member-join,member-update,member-suspect,member-alive,"
  + "member-dead,member-leave,service-update,gap";

const session = async signal => {
  const follow = path => ask(path, { streamed: true, signal, timeout: 10000,
    headers: { Accept: "text/event-stream",
      ...(lastEvent === null ? {} : { "Last-Event-ID": lastEvent }) } });
  const response = await follow("events").catch(error => {
    if (error?.code !== "not-permitted") throw error;
    return follow(STATUS_EVENTS);
  });
  const aborted = new Promise((_, fail) => {
    signal.addEventListener("abort", () => fail(signal.reason));
  });
  const reading = read(response.body.getReader(), signal, (type, text, id) => {
    if (id !== null) lastEvent = id;
    if (text !== "") happened(type, text, id, signal);
  });
  const ended = Promise.race([reading, aborted]);
  ended.catch(() => {});
  tag = null;
  // A node that was started anew may have routes that the one before did not have.
  absent.clear();
  await Promise.race([ended, Promise.all([loadMembers(signal), loadReport(signal)])]);
  await Promise.race([ended, loadProbes(signal)]);
  failures = 0;
  show("live");
  await Promise.race([ended, Promise.all([loadHealth(signal), loadPast(signal),
    loadSamples(signal), queues.load(signal), poll(signal)])]);
};

/* Asks for figures while the page is visible. The stream gives a sign of life only every 15 s. */
const poll = async signal => {
  for (let round = 1; ; round += 1) {
    await new Promise(done => setTimeout(done, 2000));
    if (signal.aborted) return;
    if (!document.hidden) {
      await Promise.all([loadReport(signal), loadProbes(signal)]);
      if (round % 5 === 0) {
        await Promise.all([loadHealth(signal), loadSamples(signal), loadMember(),
          loadConsumers(), queues.load(signal)]);
      }
      if (round % 8 === 0) await loadMembers(signal);
      paint();
    } else if (heardAt < Date.now() - 45000) {
      throw new Error("No data for 45 s.");
    }
  }
};

/* Reads server-sent events until the stream ends; `deliver` gets each type, data and number. */
const read = async (reader, signal, deliver) => {
  const decoder = new TextDecoder();
  let rest = "", type = "", data = [], id = null;
  for (;;) {
    const { done, value } = await reader.read();
    if (signal.aborted) throw signal.reason;
    if (done) throw new Error("The node closed the stream.");
    heard();
    rest += decoder.decode(value, { stream: true });
    const lines = rest.split("\n");
    rest = lines.pop();
    if (rest.length > LIMITS.frame) throw new Error("The node sent an event that is too large.");
    for (const whole of lines) {
      const line = whole.endsWith("\r") ? whole.slice(0, -1) : whole;
      const colon = line.indexOf(":");
      if (line === "") {
        deliver(type, data.join("\n"), id);
        [type, data, id] = ["", [], null];
        continue;
      }
      const field = colon < 0 ? line : line.slice(0, colon);
      const text = colon < 0 ? "" : line.slice(colon + 1).replace(/^ /, "");
      if (field === "event") type = text;
      else if (field === "data") data.push(text);
      else if (field === "id" && /^\d+$/.test(text)) id = text;
    }
  }
};

const happened = (type, text, id, signal) => {
  const event = JSON.parse(text);
  if (type === "gap") {
    log({ topic: "gap", kind: "gap", at: nodeTime(),
      reason: event.undelivered ? "undelivered" : event.reason });
    tag = null;
    verify(signal, 0);
    if (event.reason === "too-slow") lose(AGAIN);
  } else if (event.member !== undefined) {
    log(memberEvent(type, event.at, event.member));
    tell(type, event.member.name);
    if (fetching !== null) changedMeanwhile.push(event);
    apply(event.member);
    changed(event.member.name);
    verify(signal);
  } else if (type === "service-update") {
    log(serviceEvent(event, id));
    verify(signal);
  } else if (type === "user-event") {
    log(userEvent(event, id));
  } else if (type !== "receipt" && type !== "service-update") {
    log(messageEvent(type, event));
    radar.pulse(event.from, type);
  }
};

const waitToRetry = (wait, error) => new Promise(done => {
  retryAt = Date.now() + wait;
  show("lost", error);
  const timer = setTimeout(() => wake(), wait);
  wake = () => {
    clearTimeout(timer);
    retryAt = null;
    wake = () => {};
    done();
  };
});

const show = (state, error) => {
  const before = root.dataset.link;
  root.dataset.link = state;
  put($("link"),
    { live: "Live", lost: "Connection lost", paused: "Paused", locked: "Locked" }[state]);
  $("lost").hidden = state !== "lost";
  $("main").hidden = self === null || state === "locked";
  $("foot").hidden = $("main").hidden;
  $("gate").hidden = state !== "locked";
  $("forget").hidden = token === null || state === "locked";
  if (state === "lost") {
    const why = error instanceof Refusal || error?.name === "Error" ? error.message : "";
    put($("lost-why"), shown(why, LIMITS.text));
    if (before !== "lost") say("Connection to the node lost.");
  } else if (before === "lost" && state === "live") {
    say("Connected again.");
  }
  tick();
  paint();
};

document.addEventListener("visibilitychange", () => {
  if (document.hidden) {
    // A browser opens at most six connections to one node, so a hidden page gives its own back.
    setTimeout(() => { if (document.hidden && root.dataset.link === "live") lose(HIDDEN); }, 60000);
  } else {
    wake();
  }
});
addEventListener("online", () => wake());
addEventListener("pagehide", () => lose(HIDDEN));
addEventListener("pageshow", () => wake());
$("retry").addEventListener("click", () => wake());
