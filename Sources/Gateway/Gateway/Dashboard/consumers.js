// SPDX-License-Identifier: Apache-2.0
// The named consumers of this node's inbox, and their dead letters.

/* Asks the node only while the card is open, because many nodes have no journal. */
const loadConsumers = async () => {
  if (!$("consumers-card").open) return;
  let consumers = [], letters = [], problem = "";
  try {
    ({ consumers } = (await ask("consumers")).body);
    ({ letters } = (await ask(`messages/dead?limit=${LIMITS.letters}`)).body);
  } catch (error) {
    problem = error instanceof Refusal ? shown(error.message, 600) : "The node did not respond.";
  }
  put($("consumers-note"), problem || `As of ${clock(Date.now())}.`);
  $("consumers-lists").hidden = problem !== "";
  putSentences($("consumers"), consumers.length === 0 ? ["No program reads under a name."]
    : consumers.map(each => `${shown(each.name, LIMITS.name)}: ${number(each.behind)} unread, ${
      number(each.leased)} not yet acknowledged${each.lost ? `, ${number(each.lost)} lost` : ""}`));
  const lines = letters.map(letter => `Number ${letter.number}, ${
    plural(letter.attempts, "attempt")} by ${shown(letter.consumer, 60)}: ${payload(letter)}`);
  putSentences($("letters"), lines.length === 0 ? ["No dead letters."]
    : [...lines, "These are the oldest. GET /messages/dead returns all."]);
};
$("consumers-card").addEventListener("toggle", loadConsumers);
