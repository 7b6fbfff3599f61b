# SPDX-License-Identifier: Apache-2.0
"""The checker fails on what it is there to find."""

import contextlib
import sqlite3
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path

from stack.checker import (
    Alert,
    AlertLook,
    Breach,
    Examination,
    Harm,
    Observations,
    Outage,
    Request,
    false_alerts,
    false_statuses,
    false_verdicts,
    lies,
    unexcused_failures,
    wrong_rows,
)
from stack.disks import Disks, Job, State, read_jobs
from stack.notifications import Notification, wrong_notifications
from stack.progress import Flow, TrackedJob, long_pauses, wrong_runs
from stack.restart_checker import DURABLE, Restart, TaskRun
from stack.steady import Attempt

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
        for begin, end, is_wrong in [(116, 122, False), (122, 135, True)]:
            late = Request("web1", "", begin, end)
            seen = Observations([*failures[:2], late], well)
            self.assertEqual(any(false_verdicts(seen)), is_wrong, begin)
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

    def test_a_status_may_be_unknown_during_planned_work(self) -> None:
        unknown = [Examination("back2", 105, 106, False, [])]
        seen = Observations(statuses=unknown, quiet_times=[("upgrade", 100, 110)])
        self.assertFalse(any(false_statuses(seen)))

    def test_alerts_and_statuses_agree(self) -> None:
        down, hang = [Alert("PingdDown", "web1")], ["instance-failing: It fails."]
        for first_fault, findings, pending, firing, is_wrong in [
            (200, hang, [], down, True), (0, hang, [], down, False), (0, [], [], down, True),
            (0, hang, down, [], False), (0, hang, [], [], True), (0, [], [], [], False),
        ]:
            seen = Observations(
                statuses=[Examination("web1", at / 2, at / 2, not findings, findings)
                          for at in range(200)],
                alerts=[AlertLook(5, [], []), AlertLook(100, pending, firing)],
                first_fault=first_fault)
            self.assertEqual(any(false_alerts(seen)), is_wrong, (findings, pending, firing))

    def test_an_alert_outlasts_an_outage_only_for_a_while(self) -> None:
        well = [Examination("web1", at / 2, at / 2, True, []) for at in range(800)]
        for time, is_wrong in [(290, False), (310, True)]:
            seen = Observations(outages=[OUTAGE], statuses=well, first_fault=0,
                                alerts=[AlertLook(time, [], [Alert("PingdDown", "web1")])])
            self.assertEqual(any(false_alerts(seen)), is_wrong, time)

    def test_an_order_has_the_rows_that_its_status_promises(self) -> None:
        for status, allowed in [(201, [1]), (502, [0, 1]), (503, [0])]:
            order = [Request("web1", "tea", 1, 2, status)]
            passed = [rows for rows in range(3) if not any(wrong_rows(order, ["tea"] * rows))]
            self.assertEqual(passed, allowed, status)


class TroubleTests(unittest.TestCase):
    TROUBLE = Outage("web1", Harm.NONE, begin=90, held=100, noticed=125, repair=600, end=610,
                     breach="pages hung", symptom=lambda request: request.status == 400)

    def test_a_trouble_excuses_only_its_symptom_while_it_lasts(self) -> None:
        for time, status, is_excused in [(200, 400, True), (200, 503, False), (80, 400, False),
                                         (611, 400, False)]:
            seen = Observations([Request("web2", "", time, time, status)], outages=[self.TROUBLE])
            self.assertNotEqual(any(unexcused_failures(seen)), is_excused, (time, status))

    def test_all_may_be_well_only_until_a_trouble_must_be_noticed(self) -> None:
        failures = [Request("web1", "", time, time, 400) for time in range(100, 200)]
        for time, stalls, is_wrong in [(124, [], False), (126, [], True),
                                       (126, [(101, 104)], False)]:
            well = [Examination("web2", time, time, True, [])]
            seen = Observations(failures, well, [self.TROUBLE], statuses=well, stalls=stalls)
            self.assertEqual(any([*lies(seen), *false_verdicts(seen), *false_statuses(seen)]),
                             is_wrong, (time, stalls))

    def test_an_alert_comes_and_lasts_as_long_as_its_trouble(self) -> None:
        fires, ends = Notification("a", True, 300, 302), Notification("a", False, 300, 700)
        for notifications, complaint in [
            ([fires, ends], ""), ([], "no alert"), ([fires], "still fires"),
            ([replace(fires, time=470), ends], "no alert"),
            ([replace(fires, start=50), replace(ends, start=50)], "no alert"),
            ([fires, replace(ends, time=400), replace(fires, time=500), ends], "was resolved"),
        ]:
            found = list(wrong_notifications(notifications, self.TROUBLE, Observations(), 900))
            self.assertEqual([complaint in text for text in found], [True] * bool(complaint), found)


class RestartTests(unittest.TestCase):
    def test_no_request_may_fail(self) -> None:
        failed = [Attempt("call", "a", "b", "1", 99, 100, OSError())]
        self.assertTrue(Restart(failed).violations())

    def test_each_other_member_gets_a_confirmed_message_once(self) -> None:
        for inboxes, is_wrong in [
            ({"a": ["1"], "b": []}, False), ({"a": []}, True), ({"a": ["1", "1"]}, True),
        ]:
            sent = [Attempt(DURABLE, "b", "", "1", 102, 103)]
            self.assertEqual(bool(Restart(sent, inboxes).violations()), is_wrong, inboxes)

    def test_no_finished_task_runs_again(self) -> None:
        runs = [TaskRun("1", "a", 102), TaskRun("2", "b", 120), TaskRun("1", "b", 140)]
        self.assertFalse(Restart([], runs=runs[:2]).violations())
        self.assertTrue(Restart([], runs=runs).violations())


class JudgeTests(unittest.TestCase):
    def lying_times(self, seen: Observations) -> list[int]:
        """The seconds at which a well status that takes half a second is a lie."""
        def is_lie(time: int) -> bool:
            seen.statuses = [Examination("back2", time + 0.1, time + 0.6, True, [])]
            return bool(lies(seen))

        return [time for time in range(90, 140) if is_lie(time)]

    def test_well_is_a_lie_from_five_seconds_after_a_breach_to_its_end(self) -> None:
        seen = Observations(breaches=[Breach("no shop ran", 100, 108)])
        self.assertEqual(self.lying_times(seen), [105, 106, 107])

    def test_the_doctor_is_judged_too_and_only_well_can_be_a_lie(self) -> None:
        for is_well in True, False:
            seen = Observations(examinations=[Examination("web2", 106, 107, is_well, [])],
                                breaches=[Breach("no shop ran", 100, 108)])
            self.assertEqual(bool(lies(seen)), is_well)

    def test_gossip_gets_its_time_for_a_silent_member_and_for_what_follows_from_it(self) -> None:
        silent = Outage("web1", Harm.NONE, 99, noticed=112, repair=114, end=120, held=100)
        seen = Observations(outages=[silent], breaches=[Breach("no visit", 103, 115)])
        self.assertEqual(self.lying_times(seen), [112, 113, 114])
        silent.breach, seen.breaches = "web1 had no power", [Breach("a later one", 121, 127)]
        self.assertEqual(self.lying_times(seen), [112, 113, 126])

    def test_a_stalled_machine_stops_the_clock(self) -> None:
        seen = Observations(breaches=[Breach("no shop ran", 100, 110)],
                            stalls=[(90, 95), (99, 101), (105, 107), (109, 120)])
        self.assertEqual(self.lying_times(seen), [108, 109])

    def test_a_breach_lasts_only_between_looks_that_all_saw_it(self) -> None:
        seen = Observations()
        lasting: dict[str, Breach] = {}
        for time, is_broken in enumerate([False, True, True, True, False, True]):
            lasting = seen.note({"site": "down"} if is_broken else {}, lasting, time, time + 0.5)
        self.assertEqual(seen.breaches, [Breach("down", 1.5, 3), Breach("down", 5.5, 5.5)])


class ProgressTests(unittest.TestCase):
    def test_a_pause_of_over_ten_seconds_fails_also_while_it_lasts(self) -> None:
        for times, now, is_wrong in [([0, 10], 20, False), ([0, 11], 12, True), ([0], 11, True)]:
            found = long_pauses([Flow("ran", ["a"], times)], Observations(), now)
            self.assertEqual(any(found), is_wrong, (times, now))

    def test_only_stalls_and_the_absence_of_all_clients_excuse_a_pause(self) -> None:
        a, b = (Outage(host, Harm.NONE, begin=105, end=110, healed=125) for host in "ab")
        for outages, stalls, is_wrong in [
            ([a, b], [], False), ([a], [], True), ([a, replace(b, is_serving=True)], [], True),
            ([a, replace(b, begin=106)], [], True), ([], [(90, 95), (101, 121)], False),
            ([], [(101, 120)], True), ([a, replace(b, healed=115)], [(105, 115)], True),
        ]:
            seen = Observations(outages=outages, stalls=stalls)
            found = long_pauses([Flow("ran", "ab", [100, 130])], seen, 130)
            self.assertEqual(any(found), is_wrong, (outages, stalls))

    def test_a_job_runs_neither_early_nor_late_unless_two_hosts_fail(self) -> None:
        both = [Outage(host, Harm.NONE, begin=100, end=140) for host in "bc"]
        for runs, outages, is_wrong in [
            ([106], [], False), ([101], [], True), ([127], [], True), ([], [], True),
            ([], both, False), ([], both[:1], True),
        ]:
            job = TrackedJob(Flow("ran", "a", []), 6, sent=100, confirmed=100, runs=runs)
            found = wrong_runs({"tea": job}, Observations(outages=outages), 150)
            self.assertEqual(any(found), is_wrong, (runs, outages))

    def test_a_returning_holder_may_repeat_only_jobs_that_it_may_have_leased(self) -> None:
        job = TrackedJob(Flow("ran", "a", []), 6, 100, 100, acknowledged=111, runs=[110, 121])
        for held, is_suspended, job.worker, is_wrong in [
            (103, True, "a", True), (107, True, "a", False), (103, False, "a", False),
            (103, True, "b", False),
        ]:
            outage = Outage("b", Harm.NONE, 103, repair=120, held=held, is_suspended=is_suspended)
            found = wrong_runs({"tea": job}, Observations(outages=[outage]), 150)
            self.assertEqual(any(found), is_wrong, (held, is_suspended, job.worker))


class DiskTests(unittest.TestCase):
    def test_the_disks_show_each_broken_promise_of_a_queue(self) -> None:
        job, due = (Job("1", "q", State.WAITING, is_due, "tea") for is_due in (False, True))
        done, leased = Job("1", "q", State.DONE), Job("2", "q", State.LEASED, item="other")
        for rows, nodes, workers, broken in [
            ({"a": [job], "b": [job]}, "a", "a", []),
            ({"a": [job], "b": []}, "ab", "", ["disk 1"]),
            ({"a": [job], "b": [done]}, "b", "", []),
            ({"a": [leased]}, "a", "", []),
            ({"a": [job], "b": [job]}, "c", "", ["count 1"]),
            ({"a": [due], "b": [job]}, "abc", "c", ["due 1"]),
            ({"a": [due], "b": [job]}, "ab", "c", []),
            ({"a": [due, leased], "b": [job]}, "abc", "c", []),
            ({"a": [due, replace(leased, is_due=True)], "b": [job, leased]}, "ab", "b", ["due 1"]),
        ]:
            found = Disks(rows).breaches({"tea"}, set(nodes), set(workers))
            self.assertEqual(list(found), broken, (rows, nodes, workers))
        self.assertFalse(Disks({"a": [job]}, Disks({"b": [done]})).copies)

    def test_workers_that_have_finished_a_job_since_the_last_look_are_not_idle(self) -> None:
        due = Job("1", "q", State.WAITING, True, "tea")
        rows = {"a": [due, Job("2", "q", State.DONE)], "b": [due]}
        for earlier, broken in [({}, []), (rows, ["due 1"])]:
            found = Disks(rows, Disks(earlier)).breaches({"tea"}, {"a"}, {"a"})
            self.assertEqual(list(found), broken)

    def test_a_journal_is_read_with_its_log_while_a_writer_has_it(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "journal.sqlite")
            self.assertEqual(read_jobs(path), [])
            with contextlib.closing(sqlite3.connect(path)) as writer:
                writer.executescript("""
                    PRAGMA journal_mode = WAL;
                    CREATE TABLE state AS SELECT 2 AS time;
                    CREATE TABLE job (id, queue, state, due, payload, payload_number, jobs,
                        bundle_offset, bundle_jobs);
                    CREATE TABLE job_payload AS SELECT 7 AS number, CAST(
                        zeroblob(16) || x'000000200000000e' || zeroblob(8) || '{"item":"cup"}'
                        AS BLOB) AS payload;
                    INSERT INTO job VALUES (x'0a', 'q', 0, 2000000, '{"item":"tea"}', 0, 1, 0, 0),
                        (x'0b', 'q', 0, 3000000, NULL, 7, 1, 1, 2),
                        (x'0100000c', 'q', 3, NULL, NULL, NULL, 2, 0, 0);
                    BEGIN; DELETE FROM job;""")
                self.assertEqual(read_jobs(path), [
                    Job("a".zfill(32), "q", State.WAITING, True, "tea"),
                    Job("b".zfill(32), "q", State.WAITING, False, "cup"),
                    Job("c".zfill(32), "q", State.DONE),
                    Job("100000c".zfill(32), "q", State.DONE)])


if __name__ == "__main__":
    unittest.main()
