// SPDX-License-Identifier: Apache-2.0
// The node's own samples of the last hours, and the charts that show them.

/* What became of the requests of visitors. */
const VISITORS = [{ column: "servedPerSecond", label: "served", tone: "alive" },
  { column: "refusedPerSecond", label: "4xx", tone: "refused" },
  { column: "failedPerSecond", label: "5xx", tone: "dead" },
  { column: "gonePerSecond", label: "gone", tone: "gone" }];

const samples = (() => {
  /* How the samples within one bin of a chart become one value. */
  const mean = values => values.reduce((sum, value) => sum + value, 0) / values.length;
  const most = values => Math.max(...values);
  const sum = values => values.reduce((sum, value) => sum + value, 0);
  const MERGE = { receivedPerSecond: mean, sentPerSecond: mean, dropped: sum, rttMedianMs: mean,
    rttSlowestMs: most, cpuPercent: mean, residentBytes: most,
    ...Object.fromEntries(VISITORS.map(({ column }) => [column, mean])) };
  const COLUMNS = ["alive", "suspect", "dead", ...Object.keys(MERGE)];
  const minute = 60000;
  const RANGES = [{ name: "15 min", length: 15 * minute, step: minute / 3 },
    { name: "1 h", length: 60 * minute, step: minute },
    { name: "3 h", length: 180 * minute, step: 2 * minute },
    { name: "6 h", length: 360 * minute, step: 5 * minute }];

  /* One list for the times, and one for each column, all equally long. */
  let times = [], columns = Object.fromEntries(COLUMNS.map(name => [name, []]));
  let picked = null;

  const shownCharts = [
    makeChart($("c-visitors"), { title: "Clients of this node", kind: "stack", words: rate,
      series: VISITORS }),
    makeChart($("c-members"), { title: "Members", kind: "stack", isWhole: true, words: number,
      mark: compact, mayCut: true, series: [{ column: "alive", label: "alive", tone: "alive" },
        { column: "suspect", label: "suspect", tone: "suspect" },
        { column: "dead", label: "dead", tone: "dead" }] }),
    makeChart($("c-messages"), { title: "Messages", kind: "line", words: rate, series: [
      { column: "receivedPerSecond", label: "in", tone: "first" },
      { column: "sentPerSecond", label: "out", tone: "second" }] }),
    makeChart($("c-rtt"), { title: "Round trips", kind: "log", words: milliseconds, series: [
      { column: "rttMedianMs", label: "median", tone: "first" },
      { column: "rttSlowestMs", label: "slowest", tone: "second" }] }),
    makeChart($("c-drops"), { title: "Dropped", kind: "bar", isWhole: true, words: number,
      mark: compact, series: [{ column: "dropped", label: "dropped", tone: "dead" }] }),
    makeChart($("c-cpu"), { title: "CPU", kind: "line", words: value => `${rounded(value)} %`,
      series: [{ column: "cpuPercent", label: "CPU", tone: "first" }] }),
    makeChart($("c-memory"), { title: "Memory", kind: "line", words: bytes,
      series: [{ column: "residentBytes", label: "memory", tone: "first" }] }),
  ];

  const add = body => {
    const start = Date.parse(body.from), last = times.at(-1) ?? -Infinity;
    for (const [index, seconds] of body.seconds.entries()) {
      const time = start + 1000 * seconds;
      if (!(time > last + 1000)) continue;
      times.push(time);
      for (const name of COLUMNS) columns[name].push(body[name]?.[index] ?? null);
    }
    const surplus = times.length - LIMITS.samples;
    if (surplus <= 0) return;
    for (const list of [times, ...Object.values(columns)]) list.splice(0, surplus);
  };

  /* The range that was picked, or the shortest one that holds everything, up to 3 h. */
  const range = () => picked ?? RANGES.slice(0, 3).find(({ length }) =>
    times.length === 0 || nodeTime() - times[0] <= length) ?? RANGES[2];

  const binned = ({ length, step }) => {
    const end = Math.ceil(nodeTime() / step) * step;
    // The charts of a young node begin with its first sample.
    const first = Math.min(Math.floor((times[0] ?? end) / step) * step, end - 9 * step);
    const start = Math.max(end - length, picked === null ? first : 0);
    const bins = Array.from({ length: (end - start) / step }, (_, index) =>
      ({ at: start + index * step, rows: [] }));
    for (let index = times.length - 1; index >= 0 && times[index] >= start; index -= 1) {
      bins[Math.floor((times[index] - start) / step)]?.rows.push(index);
    }
    for (const bin of bins) {
      // Of members the worst sample counts as it was: its parts have to add up.
      const worst = bin.rows.reduce((worst, row) =>
        worst === null || columns.alive[row] < columns.alive[worst] ? row : worst, null);
      for (const name of ["alive", "suspect", "dead"]) {
        bin[name] = worst === null ? null : columns[name][worst];
      }
      for (const name of Object.keys(MERGE)) {
        const values = bin.rows.map(row => columns[name][row]).filter(value => value !== null);
        bin[name] = values.length === 0 ? null : MERGE[name](values);
      }
    }
    return bins;
  };

  /* Each card with charts has the same buttons. */
  const buttons = ["trend-ranges", "ranges"].flatMap(id => RANGES.map(each => {
    const button = make("button", { type: "button" }, each.name);
    button.addEventListener("click", () => {
      picked = each;
      paint();
    });
    $(id).append(button);
    return [button, each];
  }));

  const paint = () => {
    const present = range(), isThere = !absent.has("samples");
    root.dataset.samples = isThere ? "yes" : "no";
    if (!isThere) return;
    for (const [button, each] of buttons) {
      // Until a range is picked, the charts show the node's whole life, which may be shorter.
      button.setAttribute("aria-pressed", each === picked);
    }
    const bins = binned(present);
    const reason = times.length === 0 ? "The first sample takes some seconds."
      : "No measurements in this time.";
    for (const chart of shownCharts) chart.show(bins, present.step, present.name, reason);
    backlogs.paint({ ...present, bins });
  };

  /* What was dropped in the range of the charts; `null` without samples. */
  const dropped = () => times.length === 0 ? null : { range: range().name,
    count: sum(columns.dropped.filter((_, index) =>
      times[index] > nodeTime() - range().length)) };

  /* The mean of the samples of the last minute; `null` without any. */
  const lastMinute = name => {
    const values = columns[name].filter((value, index) =>
      value !== null && times[index] > nodeTime() - minute);
    return values.length === 0 ? null : mean(values);
  };

  return { add, paint, dropped, lastMinute, clear: () => {
    times = [];
    columns = Object.fromEntries(COLUMNS.map(name => [name, []]));
  }, get last() { return times.at(-1); }, newest: name => columns[name].at(-1) ?? null };
})();

/* Asks for the samples of the last `age` milliseconds; those that come twice are left out. */
const samplesPath = age =>
  `samples?since=${Math.min(21600, Math.max(0, Math.ceil(age / 1000)) + 15)}s`;

/* Loads the samples since the last one. */
const loadSamples = async signal => {
  const age = samples.last === undefined ? Infinity : nodeTime() - samples.last;
  const body = await askIfThere(samplesPath(age), signal);
  if (body !== null && body.from !== undefined) samples.add(body);
  samples.paint();
};
