// SPDX-License-Identifier: Apache-2.0
// The links that the doctor has tested: a row for each tester, and a column for each target.

const matrix = (() => {
  /* For each state of a link: a letter and a word as in `pingctl doctor --links`, and a meaning. */
  const SIGNS = new Map(Object.entries({
    "ok": ["·", "ok", "works"], "process-ended": ["R", "refused", "connections are refused"],
    "unresponsive": ["H", "hangs", "connects, but does not respond"],
    "udp-blocked": ["U", "no-udp", "UDP is blocked"],
    "tcp-blocked": ["T", "no-tcp", "TCP is blocked"],
    "one-way": ["O", "one-way", "works in one direction only"],
    "unreachable": ["X", "silent", "nothing responds"],
    "lossy-link": ["L", "loss", "packets are lost"],
    "slow-link": ["S", "slow", "responses are slow"],
    "mtu-black-hole": ["M", "mtu", "large packets are lost"],
    "flapping": ["F", "flaps", "comes and goes"], "unknown": ["?", "unknown", "not known"],
  }));
  const UNTESTED = ["–", "–", "not tested"];
  const grid = $("matrix");
  /* The members in the order of rows and columns, and the tested links by `keyOf`. */
  let names = [], links = new Map();
  /* The row and the column of the one cell that the Tab key reaches. */
  let cursor = [0, 1];

  const keyOf = (from, to) => JSON.stringify([from, to]);
  const signOf = tested => tested === undefined ? UNTESTED
    : SIGNS.get(tested.state) ?? ["!", "fails", shown(tested.state, 40)];
  const classOf = tested => tested === undefined ? "untested"
    : ["ok", "unknown"].includes(tested.state) ? tested.state : "failing";
  const wordOf = tested => {
    const time = tested?.roundTripMilliseconds, pings = tested?.smallPings;
    if (tested?.state === "ok" && time !== undefined) return milliseconds(time);
    if (tested?.state === "slow-link" && time !== undefined) {
      return `slow ${milliseconds(time).replace(" ", "\u00a0")}`;
    }
    return tested?.state === "lossy-link" && pings.lost > 0
      ? `loss ${Math.round(100 * pings.lost / pings.sent)}%` : signOf(tested)[1];
  };
  const sentenceOf = (from, to, tested) =>
    `${shown(from, 40)} to ${shown(to, 40)}: ${signOf(tested)[2]}`;

  const makeCell = (from, to) => {
    if (from === to) return make("div", { role: "gridcell", "aria-label": "itself" });
    const tested = links.get(keyOf(from, to));
    const cell = make("div", { role: "gridcell", class: classOf(tested),
      "aria-label": sentenceOf(from, to, tested) }, make("b", {}, signOf(tested)[0]));
    if (names.length <= LIMITS.roomyMatrix) cell.append(make("span", {}, wordOf(tested)));
    return cell;
  };
  const makeHeader = (role, name, index) => make("div",
    { role, "aria-label": shown(name, LIMITS.name), title: shown(name, LIMITS.name) },
    make("b", {}, String(index + 1)), make("bdi", {}, shown(name, LIMITS.name)));
  const makeRows = () => [
    make("div", { role: "row" }, make("div", { role: "columnheader" }, "from ↓ to →"),
      ...names.map((name, index) => makeHeader("columnheader", name, index))),
    ...names.map((from, index) => make("div", { role: "row" }, makeHeader("rowheader", from, index),
      ...names.map(to => makeCell(from, to))))];

  const paintLegend = all => {
    const examples = new Map(all.map(tested => [signOf(tested)[0], tested]));
    if (links.size < names.length * (names.length - 1)) examples.set(UNTESTED[0], undefined);
    $("matrix-legend").replaceChildren(...[...examples.values()].map(tested => make("li", {},
      make("span", { class: classOf(tested) }, make("b", {}, signOf(tested)[0]),
        make("span", {}, tested?.state === "ok" ? "time" : signOf(tested)[1])),
      ` ${signOf(tested)[0] === "!" ? "another fault" : signOf(tested)[2]}`)));
  };

  const measurements = tested => {
    const lost = count => count.sent === 0 ? "not tried"
      : `${number(count.lost)} of ${number(count.sent)} lost`;
    const outcome = text => shown(text, 40).replaceAll("-", " ");
    const time = tested.roundTripMilliseconds;
    return make("dl", {}, ...[
      ["Round trip", time === undefined ? "not measured" : milliseconds(time)],
      ["Small pings, UDP", lost(tested.smallPings)], ["Large pings, UDP", lost(tested.largePings)],
      ["Connection, TCP", outcome(tested.connection)], ["Segments, TCP", lost(tested.segments)],
      ["10 kB, TCP", outcome(tested.bulk)],
    ].map(([name, value]) => make("div", {}, make("dt", {}, name), make("dd", {}, value))));
  };

  /* Lists the links that do not work; each opens to its measurements. */
  const paintFailing = (failing, isAlone) => {
    const box = $("failing");
    box.hidden = failing.length === 0;
    box.open = isAlone;
    put(box.firstElementChild, `${plural(failing.length, "link")} failed or gave no result`);
    const listed = failing.slice(0, LIMITS.links), rest = failing.length - listed.length;
    box.lastElementChild.replaceChildren(...listed.map(tested => make("li", {}, make("details", {},
      make("summary", {}, sentenceOf(tested.from, tested.to, tested)), measurements(tested)))),
    ...rest > 0 ? [make("li", {}, `and ${number(rest)} more: pingctl doctor --links`)] : []);
  };

  const cellAt = ([row, column]) => grid.children[row + 1].children[column + 1];
  const select = next => {
    // A cell without `tabindex` loses the focus at once, so the cell that stays must keep it.
    if (cellAt(next) !== cellAt(cursor)) {
      for (const name of ["tabindex", "aria-selected"]) cellAt(cursor).removeAttribute(name);
    }
    cursor = next;
    cellAt(cursor).tabIndex = 0;
    cellAt(cursor).setAttribute("aria-selected", "true");
    const [from, to] = cursor.map(index => names[index]);
    const tested = links.get(keyOf(from, to));
    $("measured").replaceChildren(make("p", {}, make("strong", {}, from === to
      ? "A member does not test itself" : sentenceOf(from, to, tested))),
    ...tested === undefined ? [] : [measurements(tested)]);
  };
  const moveTo = next => {
    select(next.map(index => Math.max(0, Math.min(names.length - 1, index))));
    cellAt(cursor).focus({ preventScroll: true });
    cellAt(cursor).scrollIntoView({ block: "nearest", inline: "nearest" });
  };
  grid.addEventListener("click", event => {
    const cell = event.target.closest("[role=gridcell]");
    if (cell === null) return;
    const indexOf = element => [...element.parentElement.children].indexOf(element) - 1;
    moveTo([indexOf(cell.parentElement), indexOf(cell)]);
  });
  grid.addEventListener("focusin", event => {
    if (event.target.matches("[role=gridcell]:not([aria-selected])")) select(cursor);
  });
  grid.addEventListener("keydown", event => {
    const [row, column] = cursor, last = names.length - 1;
    const next = { ArrowUp: [row - 1, column], ArrowDown: [row + 1, column],
      ArrowLeft: [row, column - 1], ArrowRight: [row, column + 1], PageUp: [row - 8, column],
      PageDown: [row + 8, column], Home: [event.ctrlKey ? 0 : row, 0],
      End: [event.ctrlKey ? last : row, last] }[event.key];
    if (next === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    moveTo(next);
  });

  /* Shows the links of a run; `all` is undefined from an observer. Silent members get a row and
     a column even if no link of theirs was tested. */
  const show = (all, silent) => {
    $("links").hidden = all === undefined;
    if (all === undefined) return;
    names = [...new Set([...all.flatMap(tested => [tested.from, tested.to]), ...silent])]
      .sort(collator.compare);
    links = new Map(all.map(tested => [keyOf(tested.from, tested.to), tested]));
    // Faults come before links without a result, because the list is cut.
    const failing = all.filter(tested => tested.state !== "ok")
      .sort((a, b) => (a.state === "unknown") - (b.state === "unknown"));
    const isDrawn = all.length > 0 && names.length > 1 && names.length <= LIMITS.matrix;
    put($("links-note"), all.length === 0 ? "No link was tested."
      : `${number(all.length - failing.length)} of ${plural(all.length, "tested link")} worked.`);
    paintFailing(failing, !isDrawn);
    $("drawn").hidden = !isDrawn;
    grid.replaceChildren(...isDrawn ? makeRows() : []);
    if (!isDrawn) return;
    $("drawn").dataset.size = names.length <= 3 ? "few"
      : names.length <= LIMITS.roomyMatrix ? "some" : "many";
    paintLegend(all);
    cursor = failing.length === 0 ? [0, 1]
      : [names.indexOf(failing[0].from), names.indexOf(failing[0].to)];
    cellAt(cursor).tabIndex = 0;
    $("measured").replaceChildren(make("p", { class: "muted" },
      "Choose a link to see its measurements. The arrow keys go from link to link."));
  };

  return { show };
})();
