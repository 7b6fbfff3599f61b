// SPDX-License-Identifier: Apache-2.0
// The answer of `GET /traffic`: figures of requests.

const isFailing = row => row?.requests > 0 && row.errors / row.requests >= 0.005;

/* The first error or warning with one of these codes, about one of these sites or services. */
const problemWith = (subjects, ...codes) => problemsAmong(findings())
  .find(({ code, subject }) => codes.includes(code) && subjects.includes(subject));

/* The badge that the findings about requests give. Figures alone give none, since the headline
   follows the findings too. */
const stateOfRequests = (...subjects) => {
  if (problemWith(subjects, "service-hanging")) return ["dead", "hanging"];
  const problem = problemWith(subjects, "requests-failing", "visitors-unserved");
  if (problem) return problem.severity === "error" ? ["dead", "failing"] : ["suspect", "degraded"];
  return findings().some(({ code, subject }) => code === "requests-unsuccessful"
    && subjects.includes(subject)) ? ["left", "few succeed"] : undefined;
};

/* The shares that are not zero, in the words of `pingctl status`. */
const sharesOf = ({ requests, redirected = 0, refused, errors, abandoned = 0 }) => [
  ["ok", requests - redirected - refused - errors - abandoned, ""], ["3xx", redirected, ""],
  ["4xx", refused, refused >= Math.max(5, requests / 5) ? "refused" : ""],
  ["5xx", errors, "erring"], ["abandoned", abandoned, ""],
].filter(([word, count]) => word === "ok" || count > 0).flatMap(([word, count, tone]) =>
  [make("span", { class: tone }, `${percent(count / requests)} ${word}`), " "]);

/* Without a row, `isComplete` tells "no requests" from "not known". */
const figuresOf = (row, isComplete) => make("span", { class: "traffic" }, ...row ? [
  make("span", {}, rate(row.perSecond)), " ", ...sharesOf(row),
  make("span", {}, `p99 ${row.p99Ms === undefined ? "–" : milliseconds(row.p99Ms)}`),
] : [isComplete ? "no requests" : "requests not known"]);

const readTraffic = body => {
  const keyOf = (service, member, id) => JSON.stringify([service, member, id]);
  const rows = new Map([...body.services, ...body.instances]
    .map(row => [keyOf(row.service, row.member, row.id), row]));
  return {
    ...body,
    isComplete: body.notKnown.length === 0,
    rowOf: (service, { member, id } = {}) => rows.get(keyOf(service, member, id)),
  };
};
