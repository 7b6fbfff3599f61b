// SPDX-License-Identifier: Apache-2.0
// The services of the cluster, and the health of their instances.

const HEALTH_TONES = { healthy: "alive", failing: "dead", dead: "dead", suspect: "suspect" };
const toneOfHealth = health => Object.hasOwn(HEALTH_TONES, health) ? HEALTH_TONES[health] : "left";

const instanceDetails = ({ weight = 100, tags = [], note }) =>
  [weight === 100 ? "" : `weight ${number(weight)}`, tags.join(", "), note]
    .filter(Boolean).map(text => ` · ${shown(text, LIMITS.text)}`).join("");

/* The instances of a service, those in trouble first; `traffic` is `null` while it is not known. */
const instanceList = ({ name, instances }, traffic) => {
  const line = instance => make("li", {},
    make("span", { class: `badge ${toneOfHealth(instance.health)}` }, shown(instance.health, 20)),
    make("strong", {}, named(instance.member),
      instance.id === undefined ? "" : `/${shown(instance.id, 63)}`),
    make("span", { class: "muted" }, ...instance.reason === undefined
      ? [make("span", { class: "mono" }, shown(instance.address ?? "", 80)),
        instanceDetails(instance)]
      : [`${shown(instance.reason, LIMITS.text)} Since `, timeOf(instance.since), "."]),
    traffic?.rowOf(name) ? figuresOf(traffic.rowOf(name, instance), traffic.isComplete) : "");
  const troubledFirst = instances.toSorted((a, b) =>
    (a.health === "healthy") - (b.health === "healthy")
    || isFailing(traffic?.rowOf(name, b)) - isFailing(traffic?.rowOf(name, a)));
  const rest = instances.length - LIMITS.instances;
  return make("ul", { class: "instances" }, ...troubledFirst.slice(0, LIMITS.instances).map(line),
    ...rest > 0 ? [make("li", { class: "muted" }, `and ${number(rest)} more`)] : []);
};

const services = (() => {
  let asked = 0, taken = 0, summed = 0, painted = null, traffic = null;

  const serviceItem = service => {
    const { name, healthy, instances, notKnown } = service;
    return make("li", { class: healthy === 0 && !notKnown ? "down" : "" },
      make("div", {}, make("h3", { class: "mono" }, shown(name, 63)),
        make("p", {}, `${number(healthy)} of ${number(instances.length)} healthy`,
          notKnown ? "; others are not known" : ""),
        traffic?.rowOf(name) ? figuresOf(traffic.rowOf(name)) : ""),
      instanceList(service, traffic));
  };

  const urgency = ({ name, healthy, instances }) => healthy === 0 ? 3
    : [{}, ...instances].some(each => isFailing(traffic?.rowOf(name, each))) ? 2
    : healthy < instances.length ? 1 : 0;

  const stateOf = service => {
    if (service.healthy === 0) return service.notKnown ? ["left", "not known"] : ["dead", "down"];
    return stateOfRequests(service.name) ?? (service.instances.some(each => each.health !== "healthy"
      && Object.hasOwn(HEALTH_TONES, each.health)) ? ["suspect", "degraded"] : ["alive", "up"]);
  };

  /* A service without any instance is in no list, but a finding names it. */
  const emptied = list => [...new Set(findings()
    .filter(({ code, severity }) => severity === "error"
      && ["service-missing", "instance-expired"].includes(code))
    .map(finding => finding.subject))]
    .filter(name => !list.some(service => service.name === name))
    .map(name => ({ name, healthy: 0, instances: [] }));

  /* `body` is `null` if the node has not answered; a card that is shown then says so. */
  const show = body => {
    const { services: known = [], notKnown = [] } = body ?? {};
    const list = [...known, ...body === null ? [] : emptied(known)];
    const text = JSON.stringify([body === null, list, notKnown.length, traffic,
      findings().map(({ code, severity, subject }) => [code, severity, subject]), status?.promises?.map(row => row.state)]);
    if (text === painted) return;
    painted = text;
    if (body !== null) $("services").hidden = list.length + notKnown.length === 0;
    const downFirst = list.toSorted((a, b) => urgency(b) - urgency(a));
    const down = downFirst.filter(service => service.healthy === 0 && !service.notKnown).length;
    put($("services-note"), body === null ? "not known" : [
      down > 0 ? `${number(down)} without a healthy instance` : "",
      notKnown.length === 0 ? "" : `the instances of ${number(notKnown.length)} ${
        notKnown.length === 1 ? "member" : "members"} are not known`,
      list.length > LIMITS.services ? `${LIMITS.services} of ${number(list.length)} are shown` : "",
      traffic?.gateways.length > 0
        ? `requests of the last minute through ${someNames(traffic.gateways)}` : "",
      traffic?.notKnown.length > 0
        ? `requests through ${someNames(traffic.notKnown)} are not known` : "",
    ].filter(Boolean).join("; "));
    const focused = document.activeElement;
    $("service-list").replaceChildren(...downFirst.slice(0, LIMITS.services).map(serviceItem));
    sites.show(known, notKnown.length === 0, body === null ? null : traffic);
    $("requests").hidden = $("services").hidden && $("sites").hidden || absent.has("traffic");
    if (focused !== document.activeElement) focused?.focus({ preventScroll: true });
    overview.set("services", $("services").hidden ? null
      : { label: "Services", states: list.length > 0 ? list.map(stateOf) : undefined });
  };

  /* Of answers that overtake each other, only the latest counts. */
  const load = async signal => {
    asked += 1;
    const request = asked;
    const body = await askIfThere("services", signal);
    if (request < taken) return;
    taken = request;
    show(body);
    if (body === null || $("services").hidden && $("sites").hidden) return;
    // A silent member delays the figures, but not the health of the instances.
    const sum = await askIfThere("traffic", signal);
    if (request < summed) return;
    [summed, traffic, painted] = [request, sum && readTraffic(sum), null];
    if (request === taken) show(body);
    await requests.load(signal);
  };

  return { load };
})();
