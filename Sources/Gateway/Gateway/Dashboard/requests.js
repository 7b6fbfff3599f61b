// SPDX-License-Identifier: Apache-2.0
// The failed and slow requests of all gateways; they are fetched only while their list is open.

const requests = (() => {
  const list = $("request-list");

  const toneOf = request => !request.failed ? "" : request.status < 500 ? "refused" : "erring";
  const rowOf = request => make("tr", {},
    make("td", {}, timeOf(request.at, time => new Date(time).toLocaleTimeString("en-GB"))),
    make("td", { class: `mono ${toneOf(request)}` }, `${request.status ?? "–"}`),
    make("td", { class: "mono target" }, make("bdi", {}, request.path === undefined
      ? shown(request.service, 63)
      : `${shown(request.method, 20)} ${shown(request.host, 120)}${shown(request.path, 240)}`)),
    make("td", {}, milliseconds(request.durationMs)),
    make("td", {}, named(request.gateway), ...request.member === undefined ? []
      : [" → ", named(request.member), request.instance ? `/${shown(request.instance, 63)}` : ""]),
    make("td", { class: "muted" }, shown(request.reason ?? request.error, 400),
      request.repeated ? " It was retried." : ""));

  const load = async signal => {
    if (!list.open) return;
    const body = await askIfThere("requests?since=1h", signal);
    put($("requests-note"), body === null
      ? "The node does not tell them; that needs the permission read."
      : [body.requests.length === 0 ? "None in the last hour." : "",
        body.complete ? "" : "Of frequent kinds, only the newest are shown.",
        body.notKnown.length === 0 ? "" : `Those at ${someNames(body.notKnown)} are not known.`,
      ].filter(Boolean).join(" "));
    $("request-rows").replaceChildren(...(body?.requests ?? []).toReversed().map(rowOf));
    $("request-rows").parentElement.hidden = !(body?.requests.length > 0);
  };

  list.addEventListener("toggle", () => load().catch(lose));
  return { load };
})();
