// SPDX-License-Identifier: Apache-2.0
// The services of the cluster, and the health of their instances.

const HEALTH_TONES = { healthy: "alive", failing: "dead", dead: "dead", suspect: "suspect" };
const toneOfHealth = health => Object.hasOwn(HEALTH_TONES, health) ? HEALTH_TONES[health] : "left";

const services = (() => {
  let asked = 0, taken = 0, painted = null;

  const details = ({ weight = 100, tags = [], note }) =>
    [weight === 100 ? "" : `weight ${number(weight)}`, tags.join(", "), note]
      .filter(Boolean).map(text => ` · ${shown(text, LIMITS.text)}`).join("");

  const instanceLine = instance => make("li", {},
    make("span", { class: `badge ${toneOfHealth(instance.health)}` }, shown(instance.health, 20)),
    make("strong", {}, named(instance.member),
      instance.id === undefined ? "" : `/${shown(instance.id, 63)}`),
    make("span", { class: "muted" }, ...instance.reason === undefined
      ? [make("span", { class: "mono" }, shown(instance.address ?? "", 80)), details(instance)]
      : [`${shown(instance.reason, LIMITS.text)} Since `, timeOf(instance.since), "."]));

  const serviceItem = ({ name, healthy, instances, notKnown }) => {
    const troubledFirst = instances.toSorted((a, b) =>
      (a.health === "healthy") - (b.health === "healthy"));
    const rest = instances.length - LIMITS.instances;
    return make("li", { class: healthy === 0 && !notKnown ? "down" : "" },
      make("div", {}, make("h3", { class: "mono" }, shown(name, 63)),
        make("p", {}, `${number(healthy)} of ${number(instances.length)} healthy`,
          notKnown ? "; others are not known" : "")),
      make("ul", {}, ...troubledFirst.slice(0, LIMITS.instances).map(instanceLine),
        ...rest > 0 ? [make("li", { class: "muted" }, `and ${number(rest)} more`)] : []));
  };

  const urgency = ({ healthy, instances }) =>
    healthy === 0 ? 2 : healthy < instances.length ? 1 : 0;

  /* `list` is `null` if the node has not answered; a card that is shown then says so. */
  const show = (list, notKnown = []) => {
    const text = JSON.stringify([list, notKnown.length]);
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
  };

  return { load };
})();
