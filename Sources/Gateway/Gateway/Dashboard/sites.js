// SPDX-License-Identifier: Apache-2.0
// The published sites, each with its instances.

const sites = (() => {
  /* Elements that stay are kept, so that they stay open. */
  let items = new Map();

  const certificateError = host => findings().some(finding => finding.severity === "error"
    && finding.code.startsWith("certificate-") && finding.subject === host);

  /* What the verdict says of a site's gateways; the figures know only those that answer. */
  const lacksGateway = (host, gateways) => (status?.promises ?? []).some(row =>
    row.state !== "kept" && row.state !== "unknown" && (row.subject === "site" ? row.name === host
      : row.subject === "redundancy" && gateways.length === 1
        && row.seen.includes(`has only ${gateways[0]} left`)));

  /* The tone and the word for a site; `service` is missing if no member has an instance. */
  const stateOf = ({ site, gateways, inMaintenance, figures }, service, isComplete) => {
    if (inMaintenance.length === gateways.length) return ["left", "maintenance"];
    if (!(service?.healthy > 0)) {
      return (service ? service.notKnown : !isComplete) ? ["left", "not known"] : ["dead", "down"];
    }
    if (certificateError(site.split("/")[0])) return ["dead", "no certificate"];
    return stateOfRequests(site, figures.service)
      ?? (lacksGateway(site.split("/")[0], gateways) ? ["suspect", "degraded"] : ["alive", "up"]);
  };

  const siteItem = (key, { site, service, state: [tone, word] }, traffic) => {
    const item = items.get(key) ?? make("li", {}, make("details", {}, make("summary"), make("div")));
    const name = site.figures.service;
    const isAll = traffic.isComplete && traffic.sitesNotKnown.length === 0;
    item.querySelector("summary").replaceChildren(
      make("span", { class: `badge ${tone}` }, word),
      make("strong", { class: "mono" }, shown(site.site, 120)),
      make("span", { class: "muted" }, `${shown(name, 63)}: `, service
        ? `${number(service.healthy)} of ${number(service.instances.length)} healthy`
        : "no instance", ` · through ${someNames(site.gateways)}`),
      figuresOf(site.figures.requests > 0 ? site.figures : undefined, isAll));
    item.querySelector("div").replaceChildren(
      service ? instanceList(service, traffic)
        : make("p", {}, `No member has an instance of the service ${shown(name, 63)}.`));
    return item;
  };

  /* No gateway counts the requests of a site whose gateways are gone, but a finding names it. */
  const unserved = traffic => findings().filter(({ code, subject }) => code === "site-down"
    && !traffic.sites.some(({ site }) => site.split("/")[0] === subject))
    .map(({ subject, summary }) => ({ name: subject, seen: summary, state: ["dead", "down"] }));

  const unservedItem = ({ name, seen }) => make("li", {}, make("details", {},
    make("summary", {}, make("span", { class: "badge dead" }, "down"),
      make("strong", { class: "mono" }, shown(name, 120))),
    make("div", {}, make("p", {}, shown(seen, LIMITS.text)))));

  /* `list` has the services; `isComplete` says that the instances of all members are known. */
  const show = (list, isComplete, traffic) => {
    if (traffic === null) {
      put($("sites-note"), "not known");
      $("site-list").replaceChildren();
      return overview.set("sites", $("sites").hidden ? null : { label: "Sites" });
    }
    const byName = new Map(list.map(service => [service.name, service]));
    const all = traffic.sites.map(site => {
      const service = byName.get(site.figures.service);
      return { site, service, state: stateOf(site, service, isComplete) };
    });
    const rank = ({ state: [tone] }) => rankOfTone(tone);
    const silent = [...traffic.notKnown, ...traffic.sitesNotKnown];
    const lost = unserved(traffic).slice(0, LIMITS.sites);
    const states = [...lost, ...all].map(each => each.state);
    // Sites that were shown do not vanish with their gateways.
    if (states.length > 0 || silent.length + countMissing() === 0) {
      $("sites").hidden = states.length === 0;
    }
    put($("sites-note"), [
      all.length > 0 ? "requests of the last minute, at all gateways" : "no gateway responds",
      silent.length > 0 ? `the sites of ${someNames(silent)} are not known` : "",
      all.length > LIMITS.sites ? `${LIMITS.sites} of ${number(all.length)} are shown` : "",
    ].filter(Boolean).join("; "));
    items = new Map(all.toSorted((a, b) => rank(a) - rank(b)).slice(0, LIMITS.sites).map(each => {
      const key = JSON.stringify([each.site.site, each.site.figures.service]);
      return [key, siteItem(key, each, traffic)];
    }));
    $("site-list").replaceChildren(...lost.map(unservedItem), ...items.values());
    overview.set("sites", $("sites").hidden ? null
      : { label: "Sites", states: states.length > 0 ? states : undefined });
  };

  return { show };
})();
