// SPDX-License-Identifier: Apache-2.0
// The services of the cluster, and the health of their instances.

const HEALTH_TONES = { healthy: "alive", failing: "dead", dead: "dead", suspect: "suspect" };
const toneOfHealth = health => Object.hasOwn(HEALTH_TONES, health) ? HEALTH_TONES[health] : "left";

const services = (() => {
  let asked = 0, taken = 0, painted = null;

  const instanceLine = instance => make("li", {},
    make("span", { class: `badge ${toneOfHealth(instance.health)}` }, shown(instance.health, 20)),
    make("strong", {}, named(instance.member)),
    make("span", { class: "muted" }, ...instance.reason === undefined
      ? [make("span", { class: "mono" }, shown(instance.address ?? "", 80))]
      : [`${shown(instance.reason, LIMITS.text)} Since `, timeOf(instance.since), "."]));

  const serviceItem = ({ name, healthy, instances }) => {
    const troubledFirst = instances.toSorted((a, b) =>
      (a.health === "healthy") - (b.health === "healthy"));
    const rest = instances.length - LIMITS.instances;
    return make("li", { class: healthy === 0 ? "down" : "" },
      make("div", {}, make("h3", { class: "mono" }, shown(name, 63)),
        make("p", {}, `${number(healthy)} of ${number(instances.length)} healthy`)),
      make("ul", {}, ...troubledFirst.slice(0, LIMITS.instances).map(instanceLine),
        ...rest > 0 ? [make("li", { class: "muted" }, `and ${number(rest)} more`)] : []));
  };

  const urgency = ({ healthy, instances }) =>
    healthy === 0 ? 2 : healthy < instances.length ? 1 : 0;

  /* `list` is `null` if the node has not answered; a card that is shown then says so. */
  const show = list => {
    const text = JSON.stringify(list);
    if (text === painted) return;
    painted = text;
    if (list !== null) $("services").hidden = list.length === 0;
    const downFirst = (list ?? []).toSorted((a, b) => urgency(b) - urgency(a));
    const down = downFirst.filter(service => service.healthy === 0).length;
    put($("services-note"), list === null ? "not known" : [
      down > 0 ? `${number(down)} without a healthy instance` : "",
      list.length > LIMITS.services ? `${LIMITS.services} of ${number(list.length)} are shown` : "",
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
    show(body?.services ?? null);
  };

  return { load };
})();
