// SPDX-License-Identifier: Apache-2.0
// The services of the cluster, and the health of their instances.

const HEALTH_TONES = { healthy: "alive", failing: "dead", dead: "dead", suspect: "suspect" };
const toneOfHealth = health => Object.hasOwn(HEALTH_TONES, health) ? HEALTH_TONES[health] : "left";

const services = (() => {
  let asked = 0, taken = 0, summed = 0, painted = null;
  /* The answer of `GET /traffic`, and its rows; `null` while it is not known. */
  let traffic = null, rows = new Map();
  const keyOf = (service, member, id) => JSON.stringify([service, member, id]);
  const rowOf = (service, { member, id } = {}) => rows.get(keyOf(service, member, id));
  const share = row => row ? row.errors / row.requests : 0;
  const isFailing = row => share(row) >= 0.005;

  const figures = row => make("span", { class: "traffic" }, ...row ? [
    make("span", {}, rate(row.perSecond)), " ",
    make("span", { class: isFailing(row) ? "erring" : "" },
      `${rounded(100 * share(row))} % errors`), " ",
    make("span", {}, `p99 ${row.p99Ms === undefined ? "–" : milliseconds(row.p99Ms)}`),
  ] : [traffic.notKnown.length === 0 ? "no requests" : "requests not known"]);

  const details = ({ weight = 100, tags = [], note }) =>
    [weight === 100 ? "" : `weight ${number(weight)}`, tags.join(", "), note]
      .filter(Boolean).map(text => ` · ${shown(text, LIMITS.text)}`).join("");

  const instanceLine = (service, instance) => make("li", {},
    make("span", { class: `badge ${toneOfHealth(instance.health)}` }, shown(instance.health, 20)),
    make("strong", {}, named(instance.member),
      instance.id === undefined ? "" : `/${shown(instance.id, 63)}`),
    make("span", { class: "muted" }, ...instance.reason === undefined
      ? [make("span", { class: "mono" }, shown(instance.address ?? "", 80)), details(instance)]
      : [`${shown(instance.reason, LIMITS.text)} Since `, timeOf(instance.since), "."]),
    rowOf(service) ? figures(rowOf(service, instance)) : "");

  const serviceItem = ({ name, healthy, instances, notKnown }) => {
    const troubledFirst = instances.toSorted((a, b) =>
      (a.health === "healthy") - (b.health === "healthy")
      || isFailing(rowOf(name, b)) - isFailing(rowOf(name, a)));
    const rest = instances.length - LIMITS.instances;
    return make("li", { class: healthy === 0 && !notKnown ? "down" : "" },
      make("div", {}, make("h3", { class: "mono" }, shown(name, 63)),
        make("p", {}, `${number(healthy)} of ${number(instances.length)} healthy`,
          notKnown ? "; others are not known" : ""),
        rowOf(name) ? figures(rowOf(name)) : ""),
      make("ul", {},
        ...troubledFirst.slice(0, LIMITS.instances).map(each => instanceLine(name, each)),
        ...rest > 0 ? [make("li", { class: "muted" }, `and ${number(rest)} more`)] : []));
  };

  const urgency = ({ name, healthy, instances }) => healthy === 0 ? 3
    : [{}, ...instances].some(each => isFailing(rowOf(name, each))) ? 2
    : healthy < instances.length ? 1 : 0;

  /* `list` is `null` if the node has not answered; a card that is shown then says so. */
  const show = (list, notKnown = []) => {
    const text = JSON.stringify([list, notKnown.length, traffic]);
    if (text === painted) return;
    painted = text;
    if (list !== null) $("services").hidden = list.length + notKnown.length === 0;
    const downFirst = (list ?? []).toSorted((a, b) => urgency(b) - urgency(a));
    const down = downFirst.filter(service => service.healthy === 0 && !service.notKnown).length;
    put($("services-note"), list === null ? "not known" : [
      down > 0 ? `${number(down)} without a healthy instance` : "",
      notKnown.length === 0 ? "" : `the instances of ${number(notKnown.length)} ${
        notKnown.length === 1 ? "member" : "members"} are not known`,
      list.length > LIMITS.services ? `${LIMITS.services} of ${number(list.length)} are shown` : "",
      traffic?.gateways.length > 0
        ? `requests of the last minute through ${someNames(traffic.gateways)}` : "",
      traffic?.notKnown.length > 0
        ? `requests through ${someNames(traffic.notKnown)} are not known` : "",
    ].filter(Boolean).join("; "));
    $("service-list").replaceChildren(...downFirst.slice(0, LIMITS.services).map(serviceItem));
  };

  /* Of answers that overtake each other, only the latest counts. */
  const load = async signal => {
    asked += 1;
    const request = asked;
    const body = await askIfThere("services", signal);
    if (request < taken) return;
    taken = request;
    show(body?.services ?? null, body?.notKnown);
    if (!(body?.services.length > 0)) return;
    // A silent member delays the figures, but not the health of the instances.
    const sum = await askIfThere("traffic", signal);
    if (request < summed) return;
    [summed, traffic] = [request, sum];
    rows = new Map([...sum?.services ?? [], ...sum?.instances ?? []]
      .map(row => [keyOf(row.service, row.member, row.id), row]));
    if (request === taken) show(body.services, body.notKnown);
  };

  return { load };
})();
