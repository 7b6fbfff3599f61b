// SPDX-License-Identifier: Apache-2.0
// The figures above the charts, and all counters of the node.

const big = (id, value, unit) => {
  const element = $(id);
  if (element.childElementCount === 0) element.replaceChildren("", make("small"));
  if (element.firstChild.data !== value) element.firstChild.data = value;
  put(element.lastChild, unit);
};

const paintFigures = () => {
  const counts = countStates();
  const missing = members.size - counts.alive - counts.left;
  big("t-members", number(counts.alive), `of ${number(members.size - counts.left)} alive`);
  put($("t-members-more"), [...STATES.slice(1).filter(state => counts[state] > 0)
    .map(state => `${number(counts[state])} ${state}`),
  ...missing === 0 ? ["all present"] : []].join(", "));
  if (report?.observes !== undefined && !report.ready) {
    big("t-members", "–", "");
    put($("t-members-more"), "not known");
  }
  const { all, median } = roundTrips();
  if (median === undefined) big("t-rtt", "–", "");
  else big("t-rtt", ...milliseconds(median).split(" "));
  put($("t-rtt-more"), all.length === 0 ? "no live member has been probed"
    : `median, slowest ${milliseconds(all.at(-1))}`);
  if (report !== null) paintReport();
};

/* The node counts user events by their names. */
const eventCounts = () => {
  const sum = kind => Object.entries(report.counters)
    .reduce((all, [name, count]) => all + (name.startsWith(`user-events-${kind}-`) ? count : 0), 0);
  const subscriptions = report.queues["event-subscriptions"] ?? 0;
  return sum("received") + subscriptions === 0 ? "" : `. Events: ${compact(sum("published"))
  } published, ${compact(sum("received"))} received, ${plural(subscriptions, "subscription")}`;
};

const paintReport = () => {
  const count = name => counted(report, name);
  const received = rates?.received ?? samples.newest("receivedPerSecond");
  const sent = rates?.sent ?? samples.newest("sentPerSecond");
  big("t-messages", received === null ? "–" : rate(received),
    sent === null ? "" : `in, ${rate(sent)} out`);
  const failed = count("messages-failed");
  put($("t-messages-more"), `${compact(count("inbox-messages-received"))} received, ${
    compact(count("messages-sent"))} sent, ${failed > 0 ? compact(failed) : "none"} failed${
    eventCounts()}`);
  const losses = samples.dropped();
  big("t-drops", losses === null ? "–" : compact(losses.count),
    losses === null ? "" : `in the last ${losses.range}`);
  put($("t-drops-more"), losses === null ? "" : losses.count === 0 ? "nothing was lost"
    : "packets that could not be read or sent");
  put($("where"), shown(report.observes === undefined ? report.address
    : `observes ${report.observes.join(", ")}`, 60));
  put($("version"), `pingd ${shown(report.version, 30)}${
    report.observes === undefined ? `, incarnation ${report.incarnation}` : ""}`);
  $("api").hidden = token !== null;
  barSending(report.permissions !== undefined && !report.permissions.includes("send")
    ? `You may ${report.permissions.join(" and ") || "look"} here, but not send: `
      + (token === null ? "this node does not permit it (--http-user, --http-allow)."
        : "use a token with the permission “send”.") : "");
  if ($("counters").closest("details").open) paintCounters();
};

const paintCounters = () => {
  const all = [...Object.entries(report.counters), ...Object.entries(report.queues)].sort();
  const list = $("counters");
  while (list.childElementCount > all.length) list.lastChild.remove();
  for (const [index, [name, value]] of all.entries()) {
    const row = list.children[index] ?? list.appendChild(make("div", {}, make("dt"), make("dd")));
    put(row.firstChild, shown(name, 60));
    put(row.lastChild, number(value));
  }
};
$("counters").closest("details").addEventListener("toggle", () => {
  samples.paint();
  paint();
});
