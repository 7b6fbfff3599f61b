// SPDX-License-Identifier: Apache-2.0
// The form that sends a message.

const form = $("send");
const barSending = text => {
  put($("send-barred"), text);
  $("send-barred").hidden = text === "";
  $("send-fields").disabled = text !== "";
};
for (const radio of form.elements.kind) {
  radio.addEventListener("change", () => {
    for (const part of form.querySelectorAll("[data-kind]")) {
      part.hidden = part.dataset.kind !== radio.value;
    }
  });
}
const suggest = () => {
  const typed = $("to").value.toLowerCase();
  const names = [];
  for (const member of members.values()) {
    if (names.length >= LIMITS.names) break;
    if (member.name.toLowerCase().includes(typed)) {
      names.push(make("option", { value: member.name }));
    }
  }
  $("names").replaceChildren(...names);
};
$("to").addEventListener("focus", suggest);
$("to").addEventListener("input", suggest);
form.addEventListener("keydown", event => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
    event.preventDefault();
    form.requestSubmit($("send-button"));
  }
});

/* Makes the request's text by hand, because numbers may be larger than a browser's. */
const orderText = () => {
  const parts = [];
  if ($("to").value !== "") parts.push(`"to":${JSON.stringify($("to").value)}`);
  const kind = form.elements.kind.value;
  if (kind === "key") {
    const value = $("value").value.trim();
    parts.push(`"key":${JSON.stringify($("key").value)}`,
      `"value":${/^-?(0|[1-9]\d*)(\.\d+)?$/.test(value) ? value : JSON.stringify(value)}`);
  } else if (kind === "text") {
    parts.push(`"text":${JSON.stringify($("text").value)}`);
  } else {
    JSON.parse($("json").value);
    parts.push(`"json":${$("json").value}`);
  }
  if (form.elements.how.value === "packet") parts.push('"reliable":false');
  return `{${parts.join(",")}}`;
};

const mark = field => {
  for (const id of ["to", "key", "value", "text", "json"]) $(id).removeAttribute("aria-invalid");
  if (!["to", "key", "value", "text", "json"].includes(field)) return;
  $(field).setAttribute("aria-invalid", "true");
  $(field).focus();
};

form.addEventListener("submit", async event => {
  event.preventDefault();
  mark(null);
  // Without this, one stray click would send an empty message to all members.
  const kind = form.elements.kind.value;
  if ($(kind).value === "") {
    refuse(kind === "key" ? "Enter a key first." : "Write a message first.");
    mark(kind);
    return;
  }
  let body;
  try {
    body = orderText();
  } catch (error) {
    refuse(`This is not valid JSON: ${error.message}.`);
    mark("json");
    return;
  }
  $("send-button").disabled = true;
  try {
    const { body: result } = await ask("send", { method: "POST", body, timeout: 20000,
      headers: { "Content-Type": "application/json" } });
    const reached = result.results.filter(each => toneOfCopy(each) === "alive").length;
    const rest = result.pending > 0 ? ` ${number(result.pending)} did not confirm in time.` : "";
    accept(`Sent to ${number(reached)} of ${plural(result.results.length, "member")}.${rest}`,
      result.results);
    sent(body, result.results);
  } catch (error) {
    if (error instanceof Refusal) {
      refuse(error.message, error.problem.results);
      mark(error.field ?? (error.code === "unknown-member" || error.code === "member-not-alive"
        ? "to" : null));
      if (error.code === "not-permitted") barSending(error.message);
    } else {
      refuse("The node did not respond; the message may have been sent.");
    }
  } finally {
    $("send-button").disabled = false;
  }
});

const accept = (words, results) => {
  const nodes = [make("p", {}, make("strong", {}, words))];
  if (results.length > 0) nodes.push(table(results));
  if (results.length === 0) nodes[0].append(" There is no other live member.");
  $("result").replaceChildren(...nodes);
};
const refuse = (words, results = []) => {
  const nodes = [make("p", { class: "refusal" }, shown(words, 600))];
  if (results.length > 0) nodes.push(table(results));
  $("result").replaceChildren(...nodes);
};
// A member that can confirm a message, and has not done so, may never get it.
const toneOfCopy = ({ status, confirmable }) => status === "failed" ? "dead"
  : status === "delivered" || status === "sent" && !confirmable ? "alive" : "suspect";
const table = results => {
  const list = make("ul", { tabindex: "0", "aria-label": "Result for each member" });
  for (const result of results.slice(0, LIMITS.results)) {
    list.append(make("li", {}, make("strong", {}, named(result.to)),
      make("span", { class: `kind ${toneOfCopy(result)}` }, shown(result.status, 20)),
      make("span", { class: "muted" }, result.error === undefined
        ? `${plural(result.bytes, "byte")} by ${shown(result.via, 12)} in ${
          milliseconds(result.ms)}`
        : shown(result.error, LIMITS.text))));
  }
  if (results.length > LIMITS.results) {
    list.append(make("li", {}, `and ${number(results.length - LIMITS.results)} more`));
  }
  return list;
};
const sent = (body, results) => {
  const kind = form.elements.kind.value;
  const text = kind === "key" ? body.slice(body.indexOf('"key":')).replace(/^/, "{")
    .replace(/,"reliable":false/, "") : $(kind).value;
  const to = results.length === 1 ? shown(results[0].to, 40) : plural(results.length, "member");
  log({ topic: "sent", kind: "sent", at: Date.now() + skew, words: `to ${to}`, text });
  for (const result of results.slice(0, 30)) {
    if (toneOfCopy(result) === "alive") radar.pulse(result.to, "accent", true);
  }
};
