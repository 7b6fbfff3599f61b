# SPDX-License-Identifier: Apache-2.0
"""The checker fails on what it is there to find."""

import unittest

from checker import (
    Examination,
    Harm,
    Observations,
    Outage,
    Request,
    false_statuses,
    false_verdicts,
    unexcused_failures,
    wrong_rows,
)

OUTAGE = Outage("web1", Harm.GATEWAY | Harm.SHOP, begin=100, noticed=110, repair=130, end=135)


class CheckerTests(unittest.TestCase):
    def test_a_fault_excuses_only_what_the_guarantees_name(self) -> None:
        for request, is_excused in [
            (Request("web1", "", 99, 101), True),
            (Request("web2", "tea", 101, 105, 502), True),
            (Request("web2", "", 101, 105, 502), False),
            (Request("web2", "", 101, 131, 200), False),
            (Request("web2", "tea", 101, 105, 503), False),
            (Request("web2", "tea", 111, 112, 502), False),
            (Request("web1", "tea", 98, 99, 502), False),
        ]:
            found = any(unexcused_failures(Observations([request], outages=[OUTAGE])))
            self.assertNotEqual(found, is_excused, request)

    def test_a_fault_at_a_web_host_excuses_no_job(self) -> None:
        seen = Observations(outages=[OUTAGE], failed_jobs=[("back2", 105, "exit code 2")])
        self.assertTrue(any(unexcused_failures(seen)))

    def test_the_doctor_must_not_be_well_during_failures_or_a_fault(self) -> None:
        well = [Examination("web2", 120, 121, True, [])]
        failures = [Request("web1", "", time, time, 500) for time in (115, 119, 122)]
        self.assertTrue(any(false_verdicts(Observations(failures, well))))
        self.assertTrue(any(false_verdicts(Observations([], well, [OUTAGE]))))
        self.assertFalse(any(false_verdicts(Observations(failures[:2], well))))
        for begin, is_wrong in [(114, True), (121.5, False), (123, True)]:
            seen = Observations(failures, well, [Outage("back1", Harm.DATABASE, begin)])
            self.assertEqual(any(false_verdicts(seen)), is_wrong, begin)

    def test_a_status_must_show_a_fault_in_time(self) -> None:
        failures = [Request("web1", "", time, time, 503) for time in range(100, 130, 2)]
        stopped = Outage("back1", Harm.NONE, begin=100, repair=200, allowed_delay=90)
        for requests, outages, at, is_late in [
            (failures, [], 114, False), (failures, [], 116, True), (failures, [], 129, False),
            ([], [stopped], 189, False), ([], [stopped], 191, True), ([], [OUTAGE], 125, False),
        ]:
            well = [Examination("back2", at, at + 0.1, True, [])]
            seen = Observations(requests, outages=outages, statuses=well)
            self.assertEqual(any(false_statuses(seen)), is_late, at)

    def test_no_status_may_warn_during_planned_work(self) -> None:
        for at, is_wrong in [(105, True), (115, False)]:
            warning = [Examination("back2", at, at + 1, False, ["requests-failing"])]
            seen = Observations(statuses=warning, quiet_times=[("deploy", 100, 110)])
            self.assertEqual(any(false_statuses(seen)), is_wrong, at)

    def test_an_order_has_the_rows_that_its_status_promises(self) -> None:
        for status, allowed in [(201, [1]), (502, [0, 1]), (503, [0])]:
            order = [Request("web1", "tea", 1, 2, status)]
            passed = [rows for rows in range(3) if not any(wrong_rows(order, ["tea"] * rows))]
            self.assertEqual(passed, allowed, status)


if __name__ == "__main__":
    unittest.main()
