// SPDX-License-Identifier: Apache-2.0
// The details of one member below its row: what is known of it, its history, and the evidence.

let openName = null;
/* The element below the row, and the node's last answer about the member. */
let openElement = null, openBody = null, openTimer = null;

/* Opens the details of a member, or closes them with `null`. */
const open = name => {
  if (name === openName) return;
  openElement?.remove();
  [openName, openElement, openBody] = [name, null, null];
  keepAddress();
  paint();
  if (name !== null) loadMember();
};

/* Opens a member wherever it is in the table, and leads there. */
const reveal = (name, behavior = calm.matches ? "instant" : "smooth") => {
  if (!listed().some(member => member.name === name)) clearFilters();
  const index = listed().findIndex(member => member.name === name);
  if (index < 0) return;
  limit = Math.max(limit, index + 1);
  open(name);
  paintRows();
  const row = rows.get(name);
  row.element.scrollIntoView({ block: "start", behavior });
  row.opener.focus({ preventScroll: true });
};

/* Asks again about the open member soon after something has happened to it. */
const changed = name => {
  if (name !== openName) return;
  clearTimeout(openTimer);
  openTimer = setTimeout(loadMember, 700);
};

/* A browser takes the names `.` and `..` for steps in a path, however they are spelt. */
const fitsPath = name => !/^\.{1,2}$/.test(name);

const loadMember = async () => {
  const name = openName;
  if (name === null || self === null) return;
  let body = null;
  try {
    if (fitsPath(name)) {
      body = await askIfThere(`members/${encodeURIComponent(name)}`, link?.signal);
    }
  } catch { /* The session ends, and says why. */ }
  if (openName !== name) return;
  const isNew = openBody === null || JSON.stringify(openBody) !== JSON.stringify(body ?? {});
  openBody = body ?? {};
  if (isNew) fillDetails();
};

/* The details to show among these members; `null` if the open member is not one of them. */
const openDetails = names => {
  if (openName === null) return null;
  if (!names.has(openName)) {
    openElement?.remove();
    return null;
  }
  if (openElement === null) {
    openElement = make("tr", { class: "details", role: "row" },
      make("td", { colspan: "6", role: "cell" }));
    fillDetails();
    if (openBody === null) loadMember();
  }
  return openElement;
};

const fillDetails = () => {
  const member = members.get(openName);
  if (openElement === null || member === undefined) return;
  const cell = openElement.firstElementChild;
  const opened = new Set([...cell.querySelectorAll("details[open]")].map(each => each.dataset.key));
  const versions = `${member.protocol?.current ?? "?"} (${member.protocol?.min ?? "?"} to ${
    member.protocol?.max ?? "?"})`;
  const facts = [["Since", timeOf(member.since)], ["Address", shown(member.address, 60)],
    ...member.http ? [["HTTP API", shown(member.http, 60)]] : [],
    ["Incarnation", number(member.incarnation)], ["Protocol", versions]];
  const next = make("div", { class: "member" },
    make("div", { class: "member-facts" },
      make("dl", {}, ...facts.map(([name, value]) =>
        make("div", {}, make("dt", {}, name), make("dd", {}, value)))),
      make("div", { class: "copies" }, make("span", { class: "muted" }, "Copy"),
        copyButton("name", () => openName),
        copyButton("address", () => members.get(openName)?.address ?? ""),
        copyButton("JSON", () => JSON.stringify(jsonOf(openName), null, 2)),
        ...mayForget(member) ? [forgetButton(member.name)] : [])),
    historyOf(member, opened));
  cell.replaceChildren(next);
};

/* What the node says of a member, without what the page has added for itself. */
const jsonOf = name => {
  const { tags: _, words: __, ...member } = members.get(name) ?? {};
  return openBody?.name === undefined ? member : openBody;
};

const historyOf = (member, opened) => {
  const box = make("div", { class: "member-history" }, make("h3", {}, "History"));
  if (openBody === null) {
    box.append(make("p", { class: "muted" }, "Asking the node…"));
  } else if (openBody.history === undefined) {
    box.append(make("p", { class: "muted" }, "This node has no history of members."));
  } else if (openBody.history.length === 0) {
    box.append(make("p", { class: "muted" }, member.self
      ? "A node has no history of itself. See the dashboard of another member."
      : "No changes since this node has known the member."));
  } else {
    box.append(make("ol", {}, ...openBody.history.map((entry, index) =>
      historyItem(entry, index === 0, opened))));
  }
  return box;
};

const historyItem = (entry, isNewest, opened) => {
  const [label, tone] = kindOf(entry.type);
  const item = make("li", {}, timeOf(entry.at), make("span", { class: `kind ${tone}` }, label),
    make("p", {}, shown(entry.summary, 600)));
  const evidence = entry.evidence ?? [];
  if (evidence.length === 0) return item;
  const key = String(entry.number);
  const details = make("details", { "data-key": key },
    make("summary", {}, plural(evidence.length, "observation")),
    make("ul", {}, ...evidence.slice(0, LIMITS.evidence).map(fact =>
      make("li", {}, timeOf(fact.at, clock), " ", shown(fact.text, 600)))));
  // The newest change is what a reader looks for, so its evidence is open.
  details.open = opened.has(key) || isNewest && opened.size === 0;
  item.append(details);
  return item;
};

// Forgetting.

const mayForget = member => ["dead", "left"].includes(member.state) && fitsPath(member.name)
  && report?.permissions?.includes("operate");

const forgetButton = name => {
  const button = make("button", { type: "button", class: "forget" }, "Forget this member…");
  const label = shown(name, LIMITS.name);
  button.addEventListener("click", async () => {
    if (!confirm(`Remove ${label} from the lists of all nodes? They stop looking for it.`)) return;
    button.disabled = true;
    try {
      const { body } = await ask(`members/${encodeURIComponent(name)}/forget`, { method: "POST",
        timeout: 20000, headers: { "Content-Type": "application/json" } });
      put($("forgotten"), `${label} is forgotten.${body.silent.length === 0 ? ""
        : ` These did not answer, and may still list it: ${shown(body.silent.join(", "), 600)}.`}`);
      if (openName === name) open(null);
      verify(link.signal, 0);
    } catch (error) {
      put($("forgotten"), error instanceof Refusal ? shown(error.message, 600)
        : `The node did not respond; ${label} may have been forgotten.`);
    }
    button.disabled = false;
    $("members").focus();
  });
  return button;
};

// Copying.

/* Browsers offer the clipboard to pages from HTTPS and this machine only; elsewhere a selection is
   copied, as with Ctrl+C. */
const copy = async text => {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const field = make("textarea", { class: "sr", "aria-hidden": "true", tabindex: "-1" });
    field.value = text;
    const focused = document.activeElement;
    document.body.append(field);
    field.select();
    const isDone = document.execCommand("copy");
    field.remove();
    focused?.focus({ preventScroll: true });
    return isDone;
  }
};
const copyButton = (words, text) => {
  const button = make("button", { type: "button", "aria-label": `Copy ${words}` }, words);
  button.addEventListener("click", async event => {
    event.stopPropagation();
    const isDone = await copy(text());
    put(button, isDone ? "copied" : "not allowed");
    say(isDone ? "Copied." : "The browser does not allow copying.");
    setTimeout(() => put(button, words), 1500);
  });
  return button;
};
