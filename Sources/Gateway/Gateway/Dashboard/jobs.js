// SPDX-License-Identifier: Apache-2.0
// The jobs and settings of one queue, below the list of queues, and the buttons that steer them.

const jobPanel = (() => {
  const STATES_OF_JOBS = ["waiting", "running", "delayed", "dead", "damaged"];
  /* The open queue as the list has it, and the state whose jobs are shown. */
  let queue = null, state = "waiting";
  /* Counts the loads, so that a late answer does not replace a newer one. */
  let round = 0;

  const mayOperate = () => report?.permissions?.includes("operate");
  const path = rest => `queues/${encodeURIComponent(queue.name)}/${rest}`;

  const wordsOf = (error, silence) =>
    error instanceof Refusal ? shown(error.message, 600) : silence;

  const unknownWords = ({ notKnown = [] }) => notKnown.length === 0 ? ""
    : ` The jobs at ${someNames(notKnown)} are not known.`;

  /* Makes a button that asks `question`, if there is one, and sends a change. */
  const steering = (label, { question, route, method = "POST", body, words }) => {
    const button = make("button", { type: "button" }, question === undefined ? label : `${label}…`);
    button.addEventListener("click", async () => {
      if (question !== undefined && !confirm(question())) return;
      button.disabled = true;
      try {
        const { body: result } = await ask(path(route), { method, body: JSON.stringify(body),
          timeout: 25000, headers: { "Content-Type": "application/json" } });
        put($("jobs-outcome"), words(result) + unknownWords(result));
      } catch (error) {
        put($("jobs-outcome"), wordsOf(error, "The node did not respond; it may have been done."));
      }
      button.disabled = false;
      $("jobs").focus({ preventScroll: true });
      refresh();
    });
    return button;
  };

  const jobButtons = ({ id }) => {
    const change = (label, route, done, question) => steering(label, { question, route,
      body: { ids: [id] }, words: result => result.done > 0 ? `Job ${shown(id, 32)} ${done}.`
        : `Job ${shown(id, 32)} was not found in this state.` });
    const deleting = () => `Delete the job ${shown(id, 32)}?`;
    if (state === "dead") {
      return [change("Retry", "retry", "will run again"),
        change("Discard", "discard", "is deleted", deleting)];
    }
    return [...state === "delayed" ? [change("Run now", "run", "is due now")] : [],
      change("Cancel", "cancel", "is deleted", deleting)];
  };

  const queueButtons = () => {
    const isPaused = queue.settings?.paused === true;
    return [
      steering(isPaused ? "Unpause" : "Pause the queue", { route: "settings", method: "PATCH",
        body: { paused: isPaused ? null : true },
        words: () => isPaused ? "The queue hands out jobs again." : "The queue is paused." }),
      steering("Purge", { route: "purge", body: {},
        question: () => `Delete all waiting, delayed and running jobs of ${shown(queue.name, 64)
        }? At the last count they were ${number(queue.waiting + queue.delayed + queue.running)}.`,
        words: ({ deleted, more }) => `Deleted ${plural(deleted, "job")}.${
          more ? " More are left; purge again." : ""}` })];
  };

  const factsOf = job => [
    state === "dead" ? `${plural(job.attempts, "attempt")}, ${
      job.givenUp ? "a worker declined a retry" : `out of ${shown(job.reason, 20)}`}`
      : `${number(job.attempt)} of ${plural(job.attempts, "attempt")}`,
    job.addedAt && `added ${ago(Date.parse(job.addedAt))}`,
    job.diedAt && `given up ${ago(Date.parse(job.diedAt))}`,
    state === "delayed" && job.dueAt && `due ${moment(Date.parse(job.dueAt))}`,
    job.runningSeconds !== undefined && `running for ${span(job.runningSeconds)}`,
    state === "running" && job.worker && `in ${shown(job.worker, LIMITS.name)}`,
  ].filter(Boolean).join(" · ");

  const failureItem = ({ attempt, at, worker, error = "" }) => {
    const [first, ...rest] = error.split("\n");
    const head = [make("span", { class: "muted" }, `Attempt ${number(attempt)}, `, timeOf(at),
      worker ? `, ${shown(worker, LIMITS.name)}: ` : ": "), make("bdi", {}, shown(first, 1024))];
    return rest.length === 0 ? make("p", {}, ...head)
      : make("details", {}, make("summary", {}, ...head), make("pre", { class: "mono" },
        rest.map(line => shown(line.replaceAll("\t", "    "), 1024)).join("\n")));
  };

  const jobItem = job => make("li", {},
    make("div", { class: "job-line" }, make("strong", { class: "mono" }, shown(job.id, 32)),
      make("span", { class: "muted" }, factsOf(job)),
      make("div", { class: "tools" }, ...mayOperate() ? jobButtons(job) : [])),
    make("p", { class: "mono" }, typeof job.text === "string" ? shown(job.text, LIMITS.text)
      : job.damaged || job.bytes === undefined ? "damaged" : plural(job.bytes, "byte")),
    make("div", { class: "tags" }, ...Object.entries(job.attributes ?? {}).map(([name, text]) =>
      make("bdi", { class: "tag" }, shown(`${name}=${text}`, LIMITS.tag)))),
    ...(job.failures ?? []).map(failureItem).reverse());

  const loadJobs = async () => {
    const mine = ++round;
    let jobs = [], note;
    try {
      const { body } = await ask(path(state === "dead" ? `dead?limit=${LIMITS.jobs}`
        : `jobs?state=${state}&limit=${LIMITS.jobs}`), { timeout: 15000 });
      ({ jobs } = body);
      const hasMore = body.after !== undefined || body.dead > jobs.length;
      note = `${hasMore ? "The first " : ""}${plural(jobs.length, `${state} job`)}, as of ${
        clock(Date.now())}.${unknownWords(body)}`;
    } catch (error) {
      note = wordsOf(error, "The node did not respond.");
    }
    if (mine !== round) return;
    put($("jobs-note"), note);
    $("job-list").replaceChildren(...jobs.slice(0, LIMITS.jobs).map(jobItem));
  };

  const refresh = () => {
    if (queue !== null) loadJobs();
    queues.reload();
  };

  const chips = new Map(STATES_OF_JOBS.map(name => [name, make("button", { type: "button" })]));
  const choose = name => {
    state = name;
    put($("jobs-note"), "Asking the node…");
    $("job-list").replaceChildren();
    paintHead();
    loadJobs();
  };
  for (const [name, chip] of chips) chip.addEventListener("click", () => choose(name));
  $("job-states").append(...chips.values());

  let paintedButtons = null;
  const paintHead = () => {
    put($("jobs-title"), shown(queue.name, 64));
    for (const [name, chip] of chips) {
      put(chip, `${compact(queue[name] ?? 0)} ${name}`);
      chip.setAttribute("aria-pressed", name === state);
      chip.hidden = name === "damaged" && name !== state && !queue.damaged;
    }
    const settings = ["lease", "delay", "ttl", "attempts", "backoff", "maxWait", "deadLetterQueue"]
      .filter(name => queue.settings?.[name] !== undefined)
      .map(name => `${name} ${shown(queue.settings[name], 64)}`);
    put($("jobs-settings"), settings.length > 0 ? `Settings: ${settings.join(", ")}.`
      : queue.limitBytes === undefined ? "The settings are not known." : "No settings.");
    // Buttons that stay keep the focus.
    const key = JSON.stringify([mayOperate(), queue.settings?.paused]);
    if (key === paintedButtons) return;
    paintedButtons = key;
    $("queue-tools").replaceChildren(...mayOperate() ? queueButtons() : []);
  };

  /* Shows the jobs of a queue, beginning with those that are most likely in trouble. */
  const show = next => {
    queue = next;
    $("jobs").hidden = false;
    put($("jobs-outcome"), "");
    choose(["damaged", "dead", "delayed", "running"].find(name => queue[name] > 0) ?? "waiting");
    $("jobs").focus();
  };

  /* Takes the new figures of the open queue; one that the list has lost has no jobs. */
  const update = (list, notKnown) => {
    if (queue === null) return;
    queue = list.find(each => each.name === queue.name) ?? (notKnown.length > 0 ? queue
      : { name: queue.name, waiting: 0, running: 0, delayed: 0, dead: 0, limitBytes: 0 });
    paintHead();
  };

  $("jobs-refresh").addEventListener("click", refresh);
  $("jobs-close").addEventListener("click", () => {
    queue = null;
    round += 1;
    $("jobs").hidden = true;
    $("queues").focus();
  });

  return { show, update, isOpen: () => queue !== null };
})();
