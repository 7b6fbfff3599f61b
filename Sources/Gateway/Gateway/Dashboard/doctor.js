// SPDX-License-Identifier: Apache-2.0
// The doctor: the button that runs it, and its last result. It causes traffic between all members,
// so it runs only on request.

const doctor = (() => {
  const TIMEOUT = 10, FRESH = 60;
  const paintFindings = findingList($("doctor-findings"), $("doctor-more"));
  /* The last answer to `GET /doctor`, and the browser's time of its arrival. */
  let result = null, arrivedAt = 0;
  /* Why the result is out of date, apart from its age; empty if there is no such reason. */
  let outdated = "";
  let isRunning = false;

  const verdict = () => result?.verdict ?? null;
  const age = () => (Date.now() - arrivedAt) / 1000;
  const isOld = () => isRunning || outdated !== "" || age() >= FRESH;

  const title = () => {
    const count = problemsAmong(result.findings).length;
    const [is, are] = isOld() ? ["was", "were"] : ["is", "are"];
    if (verdict() === "well") return isOld() ? "No problems were found" : "No problems found";
    if (verdict() === "unknown") return "Not known";
    return count > 1 ? `${number(count)} things ${are} wrong`
      : `${count === 1 ? "One thing" : "Something"} ${is} wrong`;
  };
  const coverage = () => {
    const pairs = !result.pairs ? ""
      : `, ${number(result.pairsTested ?? 0)} of ${plural(result.pairs, "pair")} tested`;
    return `${number(result.answered)} of ${plural(result.asked, "member")} answered${pairs}.`;
  };

  const update = () => {
    $("examine").setAttribute("aria-disabled", isRunning);
    put($("examine"), isRunning ? "Testing…" : result === null ? "Run the doctor" : "Run again");
    $("doctor-result").hidden = result === null;
    if (result === null) return;
    if (root.dataset.link === "lost") outdate("The connection was lost since.");
    $("doctor-result").dataset.tone = isOld() ? "old" : verdict() === "wrong"
      ? toneOf(result.findings) : verdict() === "well" ? "ok" : "unknown";
    put($("doctor-verdict"), `${isOld() ? "Old result: " : ""}${title()}`);
    put($("doctor-note"), `Run at ${moment(Date.parse(result.at))}, ${roughly(age())} ago: ${
      coverage()} ${outdated}`.trim());
    paintFindings(result.findings);
  };

  const outdate = reason => { outdated ||= reason; };

  const request = () =>
    ask(`doctor?links=true&timeout=${TIMEOUT}s`, { timeout: (TIMEOUT + 15) * 1000 });

  const keep = body => {
    [result, arrivedAt, isRunning] = [body, Date.now(), false];
    // A fault often changes members during the run. Only "no problems" is out of date by that.
    if (verdict() !== "well") outdated = "";
    paintUnchecked($("doctor-unchecked"), body.unchecked);
    paintUnchecked($("doctor-unseen"), verdict() === "well" ? [] : body.unseen);
    paintUnchecked($("doctor-silent"),
      body.silent.map(each => `${shown(each.member, LIMITS.name)}: ${each.reason}`));
    matrix.show(body.links, body.silent.map(each => each.member));
    say(`The doctor has finished. ${title()}. ${coverage()}`);
  };

  $("examine").addEventListener("click", async () => {
    if (isRunning) return;
    isRunning = true;
    $("doctor-refusal").hidden = true;
    outdated = "";
    say(`The doctor is running, for up to ${TIMEOUT} seconds.`);
    update();
    try {
      keep((await request()).body);
    } catch (error) {
      if (error?.status === 401) lose(error);
      outdated = "A later run failed.";
      put($("doctor-refusal"), `The doctor gave no result. ${!(error instanceof Refusal)
        ? "The node did not respond." : shown(error.message, 600)}`);
      $("doctor-refusal").hidden = false;
    } finally {
      isRunning = false;
      update();
      paint();
    }
  });

  return { update, outdate, verdict, isOld, clear: () => { result = null; } };
})();
