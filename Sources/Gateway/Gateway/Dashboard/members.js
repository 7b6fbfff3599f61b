// SPDX-License-Identifier: Apache-2.0
// The table of members, and its filters, which stand in the address too.

/* The members that fit the filters, in the order of the table; `null` after a change. */
let order = null;
let sort = { by: "state", down: false }, limit = LIMITS.rows;
/* The only state to show; `null` for all. */
let only = null;
const rows = new Map();
const collator = new Intl.Collator("en", { numeric: true });
const compareNames = (a, b) => members.size > 2000 ? (a.name < b.name ? -1 : 1)
  : collator.compare(a.name, b.name);
/* Dead and suspect members first, those that have left last. */
const URGENCY = { dead: 0, suspect: 1, alive: 3, left: 4 };
const urgency = member => URGENCY[member.state] ?? 2;
const ORDERS = {
  name: compareNames,
  state: (a, b) => urgency(a) - urgency(b),
  address: (a, b) => collator.compare(a.address, b.address),
  rtt: (a, b) => (roundTrip(a) ?? Infinity) - (roundTrip(b) ?? Infinity) || 0,
  since: (a, b) => a.since < b.since ? 1 : a.since > b.since ? -1 : 0,
};

const isOwnTag = key => /^pingd(\.(svc|jobs|acme|found|sites|idle|end))?$/.test(key);
const tagsOf = member => member.tags ??= Object.entries(member.meta ?? {})
  .filter(([key]) => !isOwnTag(key))
  .map(([key, value]) => `${key}=${typeof value === "string" ? value : JSON.stringify(value)}`);

/* Whether `text` fits a pattern with `*` for any characters and `?` for one. It takes at most as
   many steps as both have characters, multiplied: a link may bring any pattern. */
const fitsPattern = (pattern, text) => {
  let at = 0, place = 0, star = -1, from = 0;
  while (place < text.length) {
    if (pattern[at] === "*") [star, from, at] = [at, place, at + 1];
    else if (at < pattern.length && (pattern[at] === "?" || pattern[at] === text[place])) {
      at += 1;
      place += 1;
    } else if (star >= 0) {
      from += 1;
      [at, place] = [star + 1, from];
    } else return false;
  }
  while (pattern[at] === "*") at += 1;
  return at === pattern.length;
};
/* A word with `*` or `?` must fit a whole name, address or tag; another one a part of them. */
const fitsWord = (member, word) => {
  member.words ??= [member.name, member.address, ...tagsOf(member)]
    .map(text => text.toLowerCase());
  return /[*?]/.test(word) ? member.words.some(text => fitsPattern(word, text))
    : member.words.some(text => text.includes(word));
};

const listed = () => {
  if (order !== null && sort.by !== "rtt") return order;
  const words = $("filter").value.slice(0, 256).toLowerCase().split(/\s+/).filter(Boolean);
  order = [...members.values()].filter(member => (only === null || member.state === only)
    && groups.fits(member) && words.every(word => fitsWord(member, word)));
  const compare = ORDERS[sort.by];
  order.sort((a, b) => (sort.down ? -1 : 1) * compare(a, b) || compareNames(a, b));
  return order;
};

const paintRows = () => {
  const all = listed();
  const visible = all.slice(0, limit);
  const body = $("rows");
  const kept = new Set(visible.map(member => member.name));
  for (const [name, row] of rows) {
    if (kept.has(name)) continue;
    row.element.remove();
    rows.delete(name);
  }
  let place = body.firstElementChild;
  const putNext = element => {
    if (place === element) place = place.nextElementSibling;
    else body.insertBefore(element, place);
  };
  const details = openDetails(kept);
  for (const member of visible) {
    let row = rows.get(member.name);
    if (row === undefined) rows.set(member.name, row = makeRow(member));
    fill(row, member);
    putNext(row.element);
    if (details !== null && member.name === openName) putNext(details);
  }
  fresh.clear();
  paintCounts(all.length, visible.length);
};

const paintCounts = (fitting, visible) => {
  const counts = countStates();
  for (const state of STATES) {
    const chip = $(`only-${state}`);
    put(chip.lastElementChild, number(counts[state]));
    chip.setAttribute("aria-pressed", only === state);
    chip.classList.toggle("zero", counts[state] === 0);
  }
  const when = asOf === null ? "" : root.dataset.link === "lost"
    ? `as of ${clock(asOf)}, possibly out of date` : `as of ${clock(asOf)}`;
  put($("members-note"), `${fitting !== members.size
    ? `${number(fitting)} of ${number(members.size)}, ` : ""}${when}`);
  $("rows").dataset.version = version ?? "";
  $("no-rows").hidden = fitting > 0;
  put($("no-rows-why"), members.size === 0 ? "No members yet." : "No member matches the filter.");
  $("show-all").hidden = members.size === 0;
  const left = fitting - visible;
  $("more").hidden = left === 0;
  put($("show-more"), `Show ${number(Math.min(left, LIMITS.moreRows))} more of ${number(left)}`);
};

const makeRow = member => {
  const cell = name => make("td", { class: name, role: "cell" });
  const cells = { state: cell("state"), name: cell("name"), address: cell("address mono"),
    meta: cell("meta"), rtt: cell("rtt number"), since: cell("since number") };
  const badge = cells.state.appendChild(make("span"));
  const opener = make("button", { type: "button", class: "opener", "aria-expanded": "false" },
    named(member.name));
  cells.name.classList.toggle("short", member.name.length <= 24);
  cells.name.append(opener);
  if (member.self) cells.name.append(make("span", { class: "you" }, "this node"));
  const time = cells.since.appendChild(make("time"));
  const element = make("tr", { role: "row" }, ...Object.values(cells));
  element.dataset.name = shown(member.name, LIMITS.name);
  element.addEventListener("animationend", () => element.classList.remove("fresh"));
  // The button does it for the keyboard; a click anywhere else in the row does the same.
  element.addEventListener("click", event => {
    if (event.target.closest("a") || getSelection().type === "Range") return;
    open(openName === member.name ? null : member.name);
  });
  return { element, cells, badge, time, opener, member: null };
};

const fill = (row, member) => {
  const { cells } = row;
  if (row.member !== member) {
    row.member = member;
    row.badge.className = `badge ${STATES.includes(member.state) ? member.state : "left"}`;
    put(row.badge, shown(member.state, 20));
    row.element.dataset.state = member.state;
    cells.address.replaceChildren(place(member));
    cells.meta.replaceChildren(tagList(member, LIMITS.tags));
    row.time.dateTime = member.since;
    row.time.title = `since ${moment(Date.parse(member.since))}`;
    if (fresh.has(member.name) && !calm.matches) {
      row.element.classList.remove("fresh");
      requestAnimationFrame(() => row.element.classList.add("fresh"));
    }
  }
  row.opener.setAttribute("aria-expanded", openName === member.name);
  row.element.classList.toggle("open", openName === member.name);
  const rtt = roundTrip(member);
  put(cells.rtt, rtt === undefined ? "–" : milliseconds(rtt));
  cells.rtt.classList.toggle("none", rtt === undefined);
  const probe = probes.get(member.name);
  cells.rtt.title = probe === undefined ? "not probed yet" : `probed at ${clock(probe.at)}`;
  // While the connection is lost, the present state is unknown.
  const at = root.dataset.link === "lost" && asOf !== null ? asOf + skew : nodeTime();
  put(row.time, ago(Date.parse(member.since), at));
};

const tagList = (member, most) => {
  const tags = tagsOf(member), box = make("div", { class: "tags" });
  for (const text of tags.slice(0, most)) {
    box.append(make("bdi", { class: "tag" }, shown(text, LIMITS.tag)));
  }
  if (tags.length > most) box.append(`and ${tags.length - most} more`);
  if (tags.length === 0 && member.meta === undefined && member.metaBase64) {
    box.append(plural(Math.floor(member.metaBase64.replace(/=+$/, "").length * 3 / 4), "byte"));
  }
  return box;
};

/* The member's address, with a link to its own dashboard. A member may say that any address is its
   own, and a page there could ask for the token: with a token there is no link. */
const place = member => {
  const text = shown(member.address, 60);
  const isAddress = /^(\[[0-9a-f:.]+\]|[a-z0-9.-]+):[0-9]{1,5}$/i.test(member.http ?? "");
  if (member.self || token !== null || !isAddress) return text;
  const scheme = member.tls ? "https" : "http";
  return make("a", { href: `${scheme}://${member.http}/`, rel: "noopener noreferrer",
    title: "its own dashboard" }, text);
};

// The filters.

const clearFilters = () => {
  only = null;
  $("filter").value = "";
  groups.showAll();
};
const refilter = () => {
  order = null;
  limit = LIMITS.rows;
  keepAddress();
  paint();
};

for (const state of STATES) {
  const chip = make("button", { type: "button", id: `only-${state}`, class: `glyph ${state}`,
    "aria-pressed": "false" }, `${state} `, make("b", {}, "0"));
  chip.addEventListener("click", () => {
    only = only === state ? null : state;
    refilter();
  });
  $("states").append(chip);
}
$("filter").addEventListener("input", refilter);
$("show-all").addEventListener("click", () => {
  clearFilters();
  refilter();
  $("filter").focus();
});
$("show-more").addEventListener("click", () => {
  const next = listed()[limit];
  limit += LIMITS.moreRows;
  paintRows();
  rows.get(next?.name)?.opener.focus();
});
for (const head of document.querySelectorAll("th[data-sort]")) {
  head.firstElementChild.addEventListener("click", () => {
    const by = head.dataset.sort;
    sort = { by, down: sort.by === by && !sort.down };
    for (const other of document.querySelectorAll("th[data-sort]")) {
      other.removeAttribute("aria-sort");
    }
    head.setAttribute("aria-sort", sort.down ? "descending" : "ascending");
    refilter();
  });
}

/* Writes the filters into the address, such as `#state=dead&name=db-*`, so that a link or a reload
   leads to the same members. Browsers refuse more than some such changes a second. */
let addressTimer = null;
const keepAddress = () => {
  clearTimeout(addressTimer);
  addressTimer = setTimeout(() => {
    const parts = [["state", only], ["name", $("filter").value.trim()], ...groups.address(),
      ["member", openName]].filter(([, value]) => value).map(([key, value]) =>
        `${key}=${encodeURIComponent(value.toWellFormed?.() ?? value).replace(/%20/g, "+")
          .replace(/%3D/g, "=").replace(/%3A/g, ":")}`);
    const address = parts.length > 0 ? `#${parts.join("&")}` : location.pathname + location.search;
    if (location.hash !== (parts.length > 0 ? address : "")) {
      history.replaceState(null, "", address);
    }
  }, 250);
};
/* The member that the address names, until the page has scrolled to it. */
let linkedName = null;
const readAddress = () => {
  const parts = new URLSearchParams(location.hash.slice(1));
  only = STATES.includes(parts.get("state")) ? parts.get("state") : null;
  $("filter").value = (parts.get("name") ?? "").slice(0, 256);
  groups.choose((parts.get("by") ?? "").slice(0, 512), (parts.get("group") ?? "").slice(0, 1024));
  linkedName = parts.get("member");
  open(linkedName);
  paint();
};
/* Leads to the member of the address, once, when the table is there. */
const followAddress = () => {
  const name = linkedName;
  linkedName = null;
  if (name !== null && listed().some(member => member.name === name)) reveal(name, "instant");
};
addEventListener("hashchange", event => {
  // The timer above may have written the old filters since the address changed.
  if (location.href !== event.newURL) history.replaceState(null, "", event.newURL);
  readAddress();
});
