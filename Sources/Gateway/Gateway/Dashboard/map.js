// SPDX-License-Identifier: Apache-2.0
// The map of round trips: the nearer a member, the quicker it answers.

const radar = (() => {
  const canvas = $("radar"), context = canvas.getContext("2d"), tip = $("radar-tip");
  const dots = new Map(), pulses = [];
  let width = 0, height = 0, colours = {}, pending = false, scale = { low: -1, high: 1 };
  let labelAngle = Math.PI / 2;

  const restyle = () => {
    const style = getComputedStyle(root);
    for (const name of ["text", "muted", "line", "edge", "card", "accent", "glow", "ping", "pong",
      ...STATES]) colours[name] = style.getPropertyValue(`--${name}`).trim();
    colours.font = style.getPropertyValue("--mono");
    kick();
  };
  const resize = () => {
    const ratio = devicePixelRatio || 1;
    width = canvas.clientWidth;
    height = canvas.clientHeight;
    canvas.width = Math.round(width * ratio);
    canvas.height = Math.round(height * ratio);
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    kick();
  };
  const kick = () => {
    if (pending || width === 0) return;
    pending = true;
    requestAnimationFrame(now => {
      pending = false;
      if (draw(now)) kick();
    });
  };
  const reach = () => Math.min(width / 2, height / 2) - 24;
  const radius = value => 0.2 + 0.58 * (Math.log10(Math.max(value, 1e-3)) - scale.low)
    / (scale.high - scale.low);

  const update = () => {
    const { all, median } = roundTrips();
    if (all.length > 0) {
      scale = { low: Math.floor(Math.log10(Math.max(all[0], 1e-3))),
        high: Math.ceil(Math.log10(Math.max(all.at(-1), 1e-3))) };
      if (scale.high === scale.low) scale.high += 1;
    }
    const others = [...members.values()]
      .filter(member => !member.self && member.state !== "left");
    // Halfway between two members, so that no dot hides a label.
    labelAngle = 2 * Math.PI * Math.round(others.length / 2) / Math.max(1, others.length)
      - Math.PI / 2;
    const names = new Set(others.map(member => member.name));
    for (const name of dots.keys()) if (!names.has(name)) dots.delete(name);
    for (const [index, member] of others.entries()) {
      const angle = 2 * Math.PI * (index + 0.5) / others.length - Math.PI / 2;
      const rtt = roundTrip(member);
      const far = rtt === undefined ? (member.state === "alive" ? 0.78 : 1) : radius(rtt);
      let dot = dots.get(member.name);
      if (dot === undefined) dots.set(member.name, dot = { angle, far, changedAt: -1e9 });
      if (dot.state !== undefined && dot.state !== member.state) dot.changedAt = performance.now();
      Object.assign(dot, { toAngle: angle, toFar: far, state: member.state, rtt });
    }
    const missing = others.filter(member => member.state !== "alive");
    const words = all.length === 0 ? ["No round trips yet."]
      : [`${plural(all.length, "member")} answered, half of them within ${milliseconds(median)}, ${
        ""}the slowest in ${milliseconds(all.at(-1))}.`];
    if (missing.length > 0) {
      const names = missing.slice(0, 5).map(member => shown(member.name, 40)).join(", ");
      words.push(`Without an answer: ${names}${missing.length > 5 ? " and others" : ""}.`);
    }
    canvas.setAttribute("aria-label", words.join(" "));
    kick();
  };

  const spot = dot => [width / 2 + Math.cos(dot.angle) * dot.far * reach(),
    height / 2 + Math.sin(dot.angle) * dot.far * reach()];

  const draw = now => {
    const still = calm.matches || dots.size > 400;
    let moves = false;
    for (const dot of dots.values()) {
      const [angle, far] = [dot.toAngle - dot.angle, dot.toFar - dot.far];
      if (still || Math.abs(angle) + Math.abs(far) < 0.002) {
        [dot.angle, dot.far] = [dot.toAngle, dot.toFar];
      } else {
        dot.angle += angle * 0.12;
        dot.far += far * 0.12;
        moves = true;
      }
    }
    context.clearRect(0, 0, width, height);
    drawRings();
    const size = dots.size > 400 ? 1.6 : dots.size > 60 ? 3 : 6;
    if (dots.size <= 60) drawSpokes();
    const names = dots.size > 24 ? [] : [...dots].map(([name, dot]) => nameBox(name, dot));
    drawLabels([...names, ...dots.size > 60 ? [] : [...dots.values()].map(dot => {
      const [x, y] = spot(dot);
      return { x, y, half: size };
    })]);
    for (const dot of dots.values()) {
      const age = now - dot.changedAt;
      if (age < 1400 && !still) {
        moves = true;
        circle(...spot(dot), size + 22 * age / 1400, colour(dot), 1 - age / 1400);
      }
      drawDot(dot, size);
    }
    drawNames(names);
    for (let index = pulses.length - 1; index >= 0; index -= 1) {
      const pulse = pulses[index], share = (now - pulse.at) / 750, dot = dots.get(pulse.name);
      if (share >= 1 || dot === undefined && pulse.name !== null) pulses.splice(index, 1);
      else if (pulse.name === null) {
        // The protocol does not name the sender of a packet, so the node itself pulses.
        moves = true;
        context.lineWidth = 2;
        circle(width / 2, height / 2, 10 + 26 * share, colours[pulse.kind] ?? colours.muted,
          1 - share);
      } else {
        moves = true;
        const [x, y] = spot(dot), along = pulse.out ? share : 1 - share;
        const eased = along * along * (3 - 2 * along);
        context.fillStyle = colours[pulse.kind] ?? colours.accent;
        context.globalAlpha = Math.min(1, 4 * (1 - share));
        disc(width / 2 + (x - width / 2) * eased, height / 2 + (y - height / 2) * eased, 4);
        context.globalAlpha = 1;
      }
    }
    context.fillStyle = colours.glow;
    disc(width / 2, height / 2, 17);
    context.fillStyle = colours.accent;
    disc(width / 2, height / 2, 8);
    return moves;
  };

  const disc = (x, y, r) => {
    context.beginPath();
    context.arc(x, y, r, 0, 2 * Math.PI);
    context.fill();
  };
  const circle = (x, y, r, stroke, alpha = 1, dash = []) => {
    context.globalAlpha = alpha;
    context.strokeStyle = stroke;
    context.setLineDash(dash);
    context.beginPath();
    context.arc(x, y, r, 0, 2 * Math.PI);
    context.stroke();
    context.setLineDash([]);
    context.globalAlpha = 1;
  };
  const colour = dot => colours[dot.state] ?? colours.left;

  const drawRings = () => {
    context.lineWidth = 1;
    for (let power = scale.low; power <= scale.high; power += 1) {
      circle(width / 2, height / 2, radius(10 ** power) * reach(), colours.line);
    }
    circle(width / 2, height / 2, reach(), colours.edge, 0.6, [3, 5]);
  };
  /* Labels the rings, beside the boxes that are `taken`: each has a centre and half a width. */
  const drawLabels = taken => {
    context.font = `10px ${colours.font}`;
    context.textAlign = "center";
    for (let power = scale.low; power <= scale.high; power += 1) {
      label(milliseconds(10 ** power), radius(10 ** power), taken);
    }
    label("no response", 1, taken);
  };
  const label = (text, far, taken) => {
    const half = context.measureText(text).width / 2 + 4;
    // Tries places along the ring, to both sides in turn. If none is free, dots cover the label.
    const places = Array.from({ length: 24 }, (_, step) => spot({ far,
      angle: labelAngle + (step % 2 === 0 ? -1 : 1) * Math.ceil(step / 2) * Math.PI / 12 }));
    const isFree = ([x, y]) => x >= half && x <= width - half
      && [{ x: width / 2, y: height / 2, half: 8 }, ...taken]
        .every(box => Math.abs(box.x - x) > box.half + half || Math.abs(box.y - y) > 15);
    const [x, y] = places.find(isFree) ?? places[0];
    taken.push({ x, y, half });
    context.fillStyle = colours.card;
    context.fillRect(x - half, y - 7, 2 * half, 14);
    context.fillStyle = colours.muted;
    context.fillText(text, x, y + 3.5);
  };
  const drawSpokes = () => {
    context.lineWidth = 1;
    for (const dot of dots.values()) {
      context.strokeStyle = dot.rtt === undefined ? colours.edge : colours.accent;
      context.globalAlpha = dot.rtt === undefined ? 0.35 : 0.4;
      context.setLineDash(dot.rtt === undefined ? [2, 5] : []);
      context.beginPath();
      context.moveTo(width / 2, height / 2);
      context.lineTo(...spot(dot));
      context.stroke();
    }
    context.setLineDash([]);
    context.globalAlpha = 1;
  };
  /* Shapes are those of the table, because colours alone do not tell states to everybody. */
  const drawDot = (dot, size) => {
    const [x, y] = spot(dot);
    context.fillStyle = context.strokeStyle = colour(dot);
    if (size < 3) return context.fillRect(x - size, y - size, 2 * size, 2 * size);
    context.lineWidth = size / 2.6;
    if (dot.state === "dead") {
      context.beginPath();
      for (const [dx, dy] of [[1, 1], [1, -1]]) {
        context.moveTo(x - size * dx, y - size * dy);
        context.lineTo(x + size * dx, y + size * dy);
      }
      return context.stroke();
    }
    if (dot.state === "alive") return disc(x, y, size);
    context.fillStyle = colours.card;
    disc(x, y, size);
    circle(x, y, size - context.lineWidth / 2, colour(dot));
    if (dot.state !== "suspect") return undefined;
    context.fillStyle = colour(dot);
    context.beginPath();
    context.arc(x, y, size - 1, Math.PI / 2, 1.5 * Math.PI);
    return context.fill();
  };
  /* Where the name of a dot stands: outwards of it, or above or below where there is no room. */
  const nameBox = (name, dot) => {
    const [x, y] = spot(dot), side = Math.cos(dot.angle);
    const text = shown(name, 14).replace(/… and .*/, "…");
    context.font = `600 11px ${colours.font}`;
    const half = context.measureText(text).width / 2;
    const wanted = Math.abs(side) > 0.25 ? x + Math.sign(side) * (11 + half) : x;
    const at = Math.min(Math.max(wanted, half), width - half);
    const isBeside = Math.abs(side) > 0.25 && at === wanted;
    return { text, half, x: at, y: y + (isBeside ? 0 : Math.sin(dot.angle) > 0 ? 16 : -16) };
  };
  const drawNames = names => {
    context.font = `600 11px ${colours.font}`;
    context.fillStyle = colours.text;
    context.textAlign = "center";
    for (const { text, x, y } of names) context.fillText(text, x, y + 4);
  };

  const nearest = event => {
    const box = canvas.getBoundingClientRect();
    const [mouseX, mouseY] = [event.clientX - box.left, event.clientY - box.top];
    let best = null, least = 18 ** 2;
    for (const [name, dot] of dots) {
      const [x, y] = spot(dot), distance = (x - mouseX) ** 2 + (y - mouseY) ** 2;
      if (distance < least) [best, least] = [{ name, dot, x, y }, distance];
    }
    return best;
  };
  canvas.addEventListener("pointermove", event => {
    const found = nearest(event);
    tip.hidden = found === null;
    if (found === null) return;
    put(tip, `${shown(found.name, 60)}: ${found.dot.state}${
      found.dot.rtt === undefined ? "" : `, ${milliseconds(found.dot.rtt)}`}`);
    const left = Math.min(found.x + 16, width - tip.offsetWidth);
    tip.style.transform = `translate(${Math.max(0, left)}px, ${Math.max(0, found.y - 32)}px)`;
  });
  canvas.addEventListener("pointerleave", () => { tip.hidden = true; });
  new ResizeObserver(resize).observe(canvas);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", restyle);
  restyle();

  return { update, pulse: (name, kind, out = false) => {
    if (calm.matches || document.hidden || pulses.length >= LIMITS.pulses) return;
    pulses.push({ name: dots.has(name) ? name : null, kind, out, at: performance.now() });
    kick();
  } };
})();
