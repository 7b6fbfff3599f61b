// SPDX-License-Identifier: Apache-2.0
// Requests to the node, and the token that they carry.

/* The node's refusal of a request: its status and its problem body. */
class Refusal extends Error {
  constructor(status, problem) {
    super(problem.detail || `The node responded with status ${status}.`);
    Object.assign(this, { status, code: problem.code, field: problem.field, problem });
  }
}

const KEEP = "pingd-token";
let token = null;
try { token = sessionStorage.getItem(KEEP); } catch { /* The token is then kept in memory only. */ }

/* The page only looks. Without `peek`, these routes would count it as the reader for which durable
   messages wait, and the node could delete them. */
const peeking = path => !/^(messages|events)(\?|$)/.test(path) ? path
  : `${path}${path.includes("?") ? "&" : "?"}peek=true`;

/* Sends a request. Paths are relative, because a proxy may serve the page below a prefix. */
const ask = async (path, { timeout = 5000, signal, headers = {}, streamed = false,
  ...rest } = {}) => {
  const limit = new AbortController();
  const stop = () => limit.abort(signal.reason);
  if (signal?.aborted) throw signal.reason;
  signal?.addEventListener("abort", stop);
  const timer = setTimeout(() => limit.abort(new Error("The node does not respond.")), timeout);
  try {
    const response = await fetch(peeking(path), {
      ...rest, cache: "no-store", credentials: "omit", redirect: "error", signal: limit.signal,
      headers: token === null ? headers : { ...headers, Authorization: `Bearer ${token}` },
    });
    if (response.ok || response.status === 304) {
      heard();
      const date = Date.parse(response.headers.get("Date"));
      if (date) skew = Math.abs(date - Date.now()) > 2000 ? date - Date.now() : 0;
      // The timer covers the body too, except for the stream of events, which has no end.
      return streamed ? response
        : { status: response.status, etag: response.headers.get("ETag"),
          body: response.status === 304 ? null : await response.json() };
    }
    let problem = {};
    try { problem = await response.json(); } catch { /* The status is all there is to show. */ }
    throw new Refusal(response.status, problem);
  } catch (error) {
    throw limit.signal.aborted ? limit.signal.reason : error;
  } finally {
    clearTimeout(timer);
    if (!streamed) signal?.removeEventListener("abort", stop);
  }
};

/* Routes that are missing here: an observer lacks some, and a proxy may hide others. */
const absent = new Set();

/* Asks a route that the page can do without; `null` if it gives no answer. */
const askIfThere = async (path, signal) => {
  const route = path.replace(/[/?].*/, "");
  if (absent.has(route)) return null;
  try {
    return (await ask(path, { signal, timeout: 10000 })).body;
  } catch (error) {
    if (signal?.aborted || error?.status === 401) throw error;
    if ([403, 404, 405, 501].includes(error?.status) && !path.includes("/")) absent.add(route);
    return null;
  }
};

// The token.

let unlock = () => {};
/* Shows the form for the token; ends when one was entered. */
const locked = error => new Promise(done => {
  const wasShown = token !== null;
  const refusal = error.status === 403 || wasShown;
  forget();
  show("locked");
  $("gate-refusal").hidden = !refusal;
  put($("gate-refusal"), !refusal ? "" : error.status === 403 ? error.message
    : "The node does not accept this token.");
  $("token").setAttribute("aria-invalid", refusal);
  $("token").focus();
  unlock = done;
});
const forget = () => {
  token = null;
  try { sessionStorage.removeItem(KEEP); } catch { /* Nothing was stored. */ }
};
$("unlock").addEventListener("submit", event => {
  event.preventDefault();
  const text = $("token").value.trim();
  if (!/^[\x21-\x7e]+$/.test(text)) {
    $("gate-refusal").hidden = false;
    put($("gate-refusal"), "A token has only visible ASCII characters, and no spaces.");
    return;
  }
  token = text;
  try { sessionStorage.setItem(KEEP, text); } catch { /* The token is kept in memory only. */ }
  $("token").value = "";
  unlock();
});
$("forget").addEventListener("click", () => {
  forget();
  lose(new Refusal(401, {}));
});
