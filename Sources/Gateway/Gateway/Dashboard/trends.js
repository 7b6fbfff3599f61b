// SPDX-License-Identifier: Apache-2.0
// The card with this node's visitors, and the backlog of each queue, over time.

/* Shows the card while it has a tile. */
const paintTrends = () => {
  $("trends").hidden = $("visitors").hidden && $("trend-tiles").childElementCount === 1;
};

const paintVisitors = () => {
  const isGateway = samples.newest("servedPerSecond") !== null;
  $("visitors").hidden = !isGateway && $("sites").hidden;
  $("c-visitors").parentNode.hidden = !isGateway;
  put($("t-visitors-title"), `Clients of this node, ${shown(self, LIMITS.name)}`);
  const parts = VISITORS.map(({ column, label }) => [label, samples.lastMinute(column)]);
  const total = parts.reduce((sum, [, value]) => sum + value, 0);
  const isKnown = parts.every(([, value]) => value !== null);
  big("t-visitors", isKnown ? rate(total) : "–", isKnown ? "requests in the last minute" : "");
  put($("t-visitors-more"), !isGateway && samples.last !== undefined
    ? "This node has no public listener. The page of each gateway shows its clients."
    : !isKnown ? "not known" : parts.filter(([, value]) => value > 0)
      .map(([label, value]) => `${percent(value / total)} ${label}`).join(", "));
  paintTrends();
};

/* The member that serves a queue has its samples, so a queue that moves begins a new chart. */
const backlogs = (() => {
  /* For each holder: when it last answered, and pairs of a time and a count for each queue. */
  let holders = new Map();
  let tiles = new Map(), queues = [], showsAll = false, frame = null;

  /* The longest backlogs, by name. */
  const chosen = () => queues.toSorted((a, b) => b.waiting - a.waiting)
    .slice(0, showsAll ? LIMITS.queues : LIMITS.backlogs).sort((a, b) => a.name < b.name ? -1 : 1);

  const makeTile = name => {
    const title = `Backlog of ${shown(name, 64)}`;
    const [count, note] = [make("dd", { class: "big" }), make("dd", { class: "more" })];
    const box = make("div", { class: "chart" });
    const element = make("div", { class: "tile" }, make("dt", {}, title), count, note,
      make("dd", {}, box));
    return { element, count, note, chart: makeChart(box, { title, kind: "line", isWhole: true,
      words: number, mark: compact,
      series: [{ column: "waiting", label: "waiting", tone: "first" }] }) };
  };

  const binned = points => {
    const bins = frame.bins.map(({ at }) => ({ at, waiting: null }));
    for (const [time, count] of points) {
      const bin = bins[Math.floor((time - bins[0].at) / frame.step)];
      if (bin !== undefined) bin.waiting = Math.max(bin.waiting ?? 0, count);
    }
    return bins;
  };

  const paintTile = ({ count, note, chart }, { name, waiting, limitBytes, holders: [first] }) => {
    // Only the first holder tells the limit; without its answer the count may lack jobs.
    const isServed = limitBytes !== undefined, holder = holders.get(first);
    count.replaceChildren(isServed ? compact(waiting) : "–",
      make("small", {}, isServed ? "waiting" : "not known"));
    put(note, first === undefined ? "no holder" : `chart from its holder ${shown(first, 40)}`);
    chart.show(binned(holder?.points.get(name) ?? []), frame.step, frame.name,
      holder === undefined ? "The holder’s samples are not known." : "No measurements in this time.");
  };

  /* `next` has the bins of all charts. Tiles that stay are kept, so that the focus stays too. */
  const paint = (next = frame) => {
    frame = next;
    if (frame === null) return;
    const list = chosen(), former = tiles, box = $("trend-tiles");
    tiles = new Map(list.map(({ name }) => [name, former.get(name) ?? makeTile(name)]));
    for (const [name, { element, chart }] of former) {
      if (tiles.has(name)) continue;
      element.remove();
      chart.remove();
    }
    for (const [index, queue] of list.entries()) {
      const tile = tiles.get(queue.name), present = box.children[index + 1] ?? null;
      if (present !== tile.element) box.insertBefore(tile.element, present);
      paintTile(tile, queue);
    }
    const rest = Math.min(queues.length, LIMITS.queues) - list.length;
    $("more-backlogs").hidden = rest === 0;
    put($("more-backlogs"), `Show ${number(rest)} more`);
    paintTrends();
  };

  const loadHolder = async (name, signal) => {
    const former = holders.get(name), at = Date.now();
    const place = name === self ? "" : `nodes/${encodeURIComponent(name)}/`;
    const age = former === undefined ? Infinity : at - former.at;
    const body = await askIfThere(place + samplesPath(age), signal);
    if (body === null) return;
    const start = Date.parse(body.from);
    const points = (body.backlogs ?? []).slice(0, LIMITS.queues).map(({ queue, waiting }) => {
      const known = former?.points.get(queue) ?? [], last = known.at(-1)?.[0] ?? -Infinity;
      const fresh = waiting.map((count, index) => [start + 1000 * body.seconds[index], count])
        .filter(([time, count]) => count !== null && time > last + 1000);
      return [queue, [...known, ...fresh].slice(-LIMITS.samples)];
    });
    holders.set(name, { at, points: new Map(points) });
  };

  const load = async signal => {
    const names = new Set(chosen().flatMap(queue => queue.holders.slice(0, 1)));
    holders = new Map([...holders].filter(([name]) => names.has(name)));
    await Promise.all([...names].map(name => loadHolder(name, signal)));
    paint();
  };

  $("more-backlogs").addEventListener("click", () => {
    showsAll = true;
    paint();
    $("trends").focus({ preventScroll: true });
    load(link?.signal).catch(() => {});
  });

  return { paint, load, setQueues: list => { queues = list; } };
})();
