// SPDX-License-Identifier: Apache-2.0
// Groups of members that have the same value of a tag, each with the number that is alive.

const groups = (() => {
  /* The tag that groups the members, and the only group to show, such as `zone=1a`; or empty. */
  let tagName = "", chosen = "";
  /* The list of members from which the groups were painted; a change makes a new one. */
  let painted = null;

  const groupOf = member => tagsOf(member).find(text => text.startsWith(`${tagName}=`))
    ?? `no ${tagName}`;

  const paintChoices = () => {
    const names = new Set();
    for (const member of members.values()) {
      for (const name of Object.keys(member.meta ?? {})) if (!isOwnTag(name)) names.add(name);
    }
    const choices = [...names].sort().slice(0, LIMITS.tags);
    if (tagName !== "" && !choices.includes(tagName)) choices.push(tagName);
    $("grouping").hidden = choices.length === 0;
    const select = $("group-by"), offered = [...select.options].slice(1).map(each => each.value);
    if (JSON.stringify(offered) !== JSON.stringify(choices)) {
      select.replaceChildren(select.options[0],
        ...choices.map(name => make("option", { value: name }, shown(name, 30))));
    }
    select.value = tagName;
  };

  /* The groups, those with missing members first. Members that have left do not count. */
  const counted = () => {
    const all = new Map(chosen === "" ? [] : [[chosen, { name: chosen, alive: 0, size: 0 }]]);
    for (const member of tagName === "" ? [] : members.values()) {
      if (member.state === "left") continue;
      const name = groupOf(member);
      if (!all.has(name)) all.set(name, { name, alive: 0, size: 0 });
      all.get(name).size += 1;
      all.get(name).alive += member.state === "alive" ? 1 : 0;
    }
    return [...all.values()].sort((a, b) => (a.alive === a.size) - (b.alive === b.size)
      || collator.compare(a.name, b.name));
  };

  const update = () => {
    if (painted === listed()) return;
    painted = listed();
    paintChoices();
    const all = counted(), visible = all.slice(0, LIMITS.tags), box = $("groups");
    while (box.childElementCount > visible.length) box.lastChild.remove();
    for (const [index, { name, alive, size }] of visible.entries()) {
      const chip = box.children[index]
        ?? box.appendChild(make("button", { type: "button" }, make("bdi"), make("b")));
      chip.value = name;
      chip.className = `glyph ${alive === size ? "alive" : alive > 0 ? "suspect" : "dead"}`;
      chip.setAttribute("aria-pressed", name === chosen);
      put(chip.firstChild, `${shown(name, 40)}:`);
      put(chip.lastChild, ` ${number(alive)} of ${number(size)} alive`);
    }
    put($("more-groups"), all.length > visible.length
      ? `and ${number(all.length - visible.length)} more` : "");
  };

  const choose = (name, group) => {
    [tagName, chosen] = [name, name === "" ? "" : group];
    order = null;
  };
  $("group-by").addEventListener("change", () => {
    choose($("group-by").value, "");
    refilter();
  });
  $("groups").addEventListener("click", event => {
    const chip = event.target.closest("button");
    if (chip === null) return;
    choose(tagName, chip.value === chosen ? "" : chip.value);
    refilter();
  });

  return { update, choose, showAll: () => choose(tagName, ""),
    fits: member => chosen === "" || groupOf(member) === chosen,
    address: () => [["by", tagName], ["group", chosen]] };
})();
