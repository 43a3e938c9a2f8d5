# SPDX-License-Identifier: Apache-2.0
"""Runs quorate-sim on generated traces, and compares its answers with independent calculations."""
import csv
import itertools
import json
import os
import pathlib
import random
import re
import string
import subprocess
import unittest

SIM = os.path.join(os.environ["QUORATE_BIN"], "quorate-sim")
FOLDER = pathlib.Path(os.environ["TMPDIR"])
WINDOWS = "--columns time,key,count --every 1h "


def run(command, text="", status=0, wants_notes=False):
    done = subprocess.run([SIM, *command.split()], input=text, capture_output=True,
                          encoding="utf-8", cwd=FOLDER, check=False)
    assert done.returncode == status, done.stderr
    return done.stderr if status or wants_notes else done.stdout


def lines_of(records):
    return "".join(",".join(map(str, record)) + "\n" for record in records)


def study(options, records):
    """Returns a function that selects means by their labels."""
    rows = json.loads(run("placement --trace - -f json " + options, lines_of(records)))["rows"]
    return lambda **labels: [row["mean"] for row in rows if labels.items() <= row.items()]


def peaks(find, scheme, **labels):
    return find(scheme=scheme, subject="load", copies="all", metric="peak/average", **labels)


def zipf_hours(is_changing, hours=21):
    dice, keys = random.Random(1), [f"k{i}" for i in range(1000)]
    for hour in range(hours):
        if is_changing:
            dice.shuffle(keys)
        for rank, key in enumerate(keys, 1):
            yield 3600 * hour, key, round(20000 * rank ** -1.2)


class Windows(unittest.TestCase):
    PLANNERS = ["static-balanced", "static-boost", "split", "bounded", "key-split"]
    OPTIONS = WINDOWS + "--r 1 --vnodes 16 --bound 1.05 -s static," + ",".join(PLANNERS)

    def test_only_stable_hot_keys_reward_a_plan(self):
        stable, changing = (study("drift --repetitions 1 " + self.OPTIONS, zipf_hours(change))
                            for change in (False, True))
        for scheme in self.PLANNERS:
            with self.subTest(scheme):
                self.assertLess(peaks(stable, scheme)[0], peaks(stable, "static")[0] - 0.25)
                self.assertGreater(peaks(changing, scheme)[0], peaks(changing, "static")[0] - 0.15)
                self.assertLess(changing(scheme=scheme, metric="hindsight")[0], 1.45)
                self.assertGreater(changing(scheme=scheme, metric="moved")[0],
                                   2 * stable(scheme=scheme, metric="moved")[0])
        self.assertEqual(changing(scheme="static", metric="moved"), [0])

    def test_each_window_agrees_with_the_replay(self):
        find = study("balance drift --repetitions 1 " + self.OPTIONS, zipf_hours(True, hours=6))
        for scheme in self.PLANNERS:
            for *windows, replayed in peaks(find, scheme), find(scheme=scheme, metric="moved"):
                self.assertAlmostEqual(sum(windows[1:]) / 5, replayed, places=6, msg=scheme)
            for hour in range(1, 6):
                self.assertAlmostEqual(*find(scheme=scheme, metric="window-peak", at=3600 * hour),
                                       peaks(find, scheme)[hour], places=6)
                self.assertAlmostEqual(*find(scheme=scheme, metric="window-moved", at=3600 * hour),
                                       find(scheme=scheme, metric="moved")[hour], places=6)
        self.assertEqual(peaks(find, "static-balanced")[0], peaks(find, "static")[0])

    def test_a_short_last_window_is_left_out(self):
        whole = [(second, second % 97, 1) for second in range(0, 7200, 10)]
        plain, longer = (study(WINDOWS + "drift -s static", whole + more)
                         for more in ([], [(7200, 1, 1)]))
        self.assertEqual(peaks(plain, "static"), peaks(longer, "static"))

    def test_a_short_second_window_gets_a_warning(self):
        notes = run("placement drift --trace - " + WINDOWS, "0,a,1\n3599,b,1\n3600,a,1\n",
                    wants_notes=True)
        self.assertIn("use a shorter --every", notes)

    def test_given_changes_apply_to_each_window(self):
        options = "drift --changes 0.5,2 --repetitions 1 -s static-balanced,bounded "
        records = list(zipf_hours(True, hours=2))
        both, alone = (study(options + WINDOWS, part) for part in (records, records[1000:]))
        self.assertEqual(len(alone(from_s=0)), 16)
        self.assertEqual(both(from_s=3600), alone())
        self.assertNotIn("no effect", run("placement --trace - " + options + WINDOWS, "0,a,1\n",
                                          wants_notes=True))

    def test_single_windows_name_their_limits(self):
        def answer(scheme, hours):
            return " ".join(run(f"placement --trace - --repetitions 1 -s {scheme} " + WINDOWS,
                                lines_of((3600 * i, i, 1) for i in range(hours))).split())
        self.assertIn("the first window is a best case", answer("key-split", 2))
        self.assertIn("only the 24 windows", answer("static-balanced", 26))
        self.assertNotIn("only the 24 windows", answer("static-balanced", 25))

    def test_queues_do_not_see_the_future(self):
        options = WINDOWS + "latency --requests 100 --repetitions 3 -s static-balanced"
        stable, changing = (study(options, zipf_hours(change, hours=2))(metric="max-load")[1]
                            for change in (False, True))
        self.assertGreater(stable, 0.9)
        self.assertLess(changing, 0.75)

    def test_one_window_is_called_a_best_case(self):
        text = lines_of(zipf_hours(True, hours=2))
        for question in "balance", "drift", "ranges":
            command = f"placement {question} --trace - -s static-balanced --repetitions 1 "
            self.assertRegex(run(command + "--columns time,key,count", text), r"best\s+case")
            self.assertNotRegex(run(command + WINDOWS, text), r"best\s+case")


class Counts(unittest.TestCase):
    COMMAND = "placement --trace - -s static --repetitions 1 --columns key=page,count=hits"

    def test_a_point_that_may_separate_thousands_is_refused(self) -> None:
        for count in "5.000", "12.345", "0.5", "-5", "5,000", "5 000":
            for before in 1, 300:
                text = "page;hits\n" + "a;7\n" * before + f"b;{count}\n"
                self.assertIn(f"line {before + 2}: column 2 should be a whole number",
                              run(self.COMMAND, text, status=2))

    def test_a_whole_number_is_read(self) -> None:
        notes = run(self.COMMAND, "page;hits\na;5000\nb;5.0\nc;1.5e3\n", wants_notes=True)
        self.assertIn("6505 requests", notes)


def random_words():
    """Pairs of a word and its requests, in dictionary order. Late initials are more common."""
    dice = random.Random(2)
    words = {dice.choices(string.ascii_letters, [*range(3, 29)] * 2)[0] +
             "".join(dice.choices(string.ascii_lowercase, k=6)) for _ in range(1501)}
    return [(word, dice.randrange(1, 100000)) for word in sorted(words, key=str.lower)]


def split(loads, most_load, most_keys):
    """Halves a range by whichever limit it exceeds more, until it exceeds neither."""
    by_load, by_keys = sum(loads) / most_load, len(loads) / most_keys
    if max(by_load, by_keys) <= 1:
        return [loads]
    sums = [0, *itertools.accumulate(loads if by_load > by_keys else [1] * len(loads))]
    cut = min(range(len(sums)), key=lambda at: (abs(2 * sums[at] - sums[-1]), -at))
    return split(loads[:cut], most_load, most_keys) + split(loads[cut:], most_load, most_keys)


def level(ranges, owners, nodes):
    """Assigns one replica of each range by the rules of level.h. An owner may be None at first."""
    all_load, all_size = sum(map(sum, ranges)) or 1, sum(len(one) + 1 for one in ranges)

    def burden(held, size_part=0.8, tie_part=0.0001):
        load = nodes * sum(sum(ranges[i]) for i in held) / all_load
        size = nodes * sum(len(ranges[i]) + 1 for i in held) / all_size
        return max(load, size_part * size) + tie_part * (load + size)

    def move():
        for source, target in itertools.product(sorted(holdings, key=burden, reverse=True),
                                                sorted(holdings, key=burden)):
            useful = [(max(burden(source - {i}, 1, 0), burden(target | {i}, 1, 0)), i)
                      for i in source if burden(target | {i}) < burden(source)]
            if useful and burden(source) - burden(target) > 0.02:
                source.remove(min(useful)[1])
                target.add(min(useful)[1])
                return True
        return False

    holdings = [{i for i, owner in enumerate(owners) if owner == node} for node in range(nodes)]
    for i in sorted(range(len(ranges)), key=lambda one: -burden({one})):
        if owners[i] is None:
            min(holdings, key=lambda held, new=i: burden(held | {new})).add(i)
    while move():
        pass
    return [[i in held for held in holdings].index(True) for i in range(len(ranges))]


def owners_by_key(ranges, owners):
    return [owner for one, owner in zip(ranges, owners) for _ in one]


def nodes_per_scan(owners, length):
    scans = [len(set(owners[at:at + length])) for at in range(len(owners) - length + 1)]
    return sum(scans) / len(scans)


class KeyRanges(unittest.TestCase):
    OPTIONS = "ranges balance --columns key,count --repetitions 1 --scan 50 "

    def check_fixed(self, records, places):
        find = study(self.OPTIONS + "-s key-ranges --nodes 5 --replicas 2", reversed(records))
        before, after = ([[(int(place * nodes) + i) % nodes for i in range(2)] for place in places]
                         for nodes in (5, 6))
        loads = [sum(count for (_, count), owners in zip(records, before) if node in owners)
                 for node in range(5)]
        moved = sum(len(set(new) - set(old)) for old, new in zip(before, after))
        for question in "ranges", "balance":
            self.assertAlmostEqual(peaks(find, "key-ranges", question=question)[0],
                                   5 * max(loads) / sum(loads))
        self.assertAlmostEqual(find(metric="join-moved")[0], moved / 2 / len(records))
        self.assertAlmostEqual(find(metric="scan-nodes")[0],
                               nodes_per_scan([first for first, _ in before], 50))

    def test_fixed_ranges_of_words(self):
        words = random_words()
        self.check_fixed(words, [(ord(word.lower()[0]) - ord("a") + 0.5) / 26 for word, _ in words])

    def test_fixed_ranges_of_numbers(self):
        numbers = [i * i for i in range(1, 201)]
        self.check_fixed([(f"order:{number}", 1 + number % 7) for number in numbers],
                         [(number - 0.5) / 40000 for number in numbers])

    def test_splitting_ranges(self):
        words = random_words()
        loads = [count for _, count in words]
        ranges = split(loads, sum(loads) / 6, len(loads) / 6)
        find = study(self.OPTIONS + "-s key-split -n 2 -N 1 --vnodes 3", reversed(words))
        hottest = sorted((sum(one) / sum(loads) for one in ranges), reverse=True)
        for rank in range(5):
            self.assertAlmostEqual(find(subject="hot-shard")[rank], hottest[rank])

    def test_owners_of_splitting_ranges(self):
        words = [(word, count * (1 + i // 300)) for i, (word, count) in enumerate(random_words())]
        loads = [count for _, count in words]
        find = study(self.OPTIONS + "-s key-split -n 3 -N 1 --vnodes 4", reversed(words))
        # The ranges are split and placed by their size first, and then by their load.
        by_size = split(loads, float("inf"), len(loads) / 12)
        first = level([[0] * len(one) for one in by_size], [None] * len(by_size), 3)
        ranges, inherited = zip(*[(part, owner) for one, owner in zip(by_size, first)
                                  for part in split(one, sum(loads) / 12, len(loads) / 12)])
        owners = level(ranges, inherited, 3)
        before, after = (owners_by_key(ranges, one) for one in (owners, level(ranges, owners, 4)))
        busiest = max(sum(load for load, owner in zip(loads, before) if owner == node)
                      for node in range(3))
        self.assertNotEqual(owners, list(inherited))
        self.assertAlmostEqual(peaks(find, "key-split", question="ranges")[0],
                               3 * busiest / sum(loads))
        self.assertAlmostEqual(find(metric="scan-nodes")[0], nodes_per_scan(before, 50))
        self.assertAlmostEqual(find(metric="join-moved")[0],
                               sum(old != new for old, new in zip(before, after)) / len(words))

    def test_keys_in_time_order_all_go_to_the_last_range(self):
        find = study(WINDOWS + "ranges --repetitions 1 --vnodes 16 --scan 10",
                     ((second, second, 1) for second in range(0, 36000, 4)))
        self.assertAlmostEqual(peaks(find, "key-ranges")[0], 10 / 3)
        self.assertAlmostEqual(peaks(find, "key-split")[0], 10 / 3)
        self.assertLess(peaks(find, "static")[0], 1.15)
        self.assertAlmostEqual(find(scheme="static", metric="scan-nodes")[0],
                               10 * (1 - 0.9 ** 10), delta=0.1)

    def test_ranges_need_real_keys(self):
        for command in "placement ranges", "placement -s key-split", "cluster -s key-ranges":
            self.assertIn("--trace FILE", run(command, status=2))
        self.assertIn("hashes", run("cluster -s key-ranges --trace -", "a\nb\n", status=2))


class Inputs(unittest.TestCase):
    RANGES = "ranges --repetitions 1 -n 5 -N 1 -s key-ranges"

    def peak(self, keys):
        return peaks(study(self.RANGES, zip(keys)), "key-ranges")[0]

    def test_a_stray_line_does_not_change_the_order(self):
        for prefix in "", "user:":
            keys = [f"{prefix}{number}" for number in range(1, 2001)]
            for changed in (["id", *keys], [*keys, f"{prefix}2001 "], [key + " " for key in keys],
                            [*keys[:1000], "total", *keys[1000:]], [prefix, *keys[1000:]]):
                self.assertAlmostEqual(self.peak(changed), 1, places=2)
        self.assertIn("numeric order; these do not fit, and come first: id", run(
            "placement --trace - " + self.RANGES, lines_of(zip(["id", *keys])), wants_notes=True))

    def test_an_initial_is_a_whole_character(self):
        keys = [f"name:{chr(initial)}{letter}" for initial in range(0x43c, 0x446)
                for letter in string.ascii_lowercase]
        self.assertAlmostEqual(self.peak(["customer", *keys]), 1, delta=0.02)

    def test_rare_initials_join_a_neighbour(self):
        letters = string.ascii_lowercase
        latin = [f"{initial}{number}x" for initial in letters for number in range(99)]
        self.assertAlmostEqual(self.peak([*latin, *"'(12ÁÅÄÇÉÎŁÑÖØŠŞÜŽ"]), self.peak(latin),
                               delta=0.04)
        # The rare half of this alphabet keeps its ranges, but the Latin initials get none.
        cyrillic = [f"{initial}{number}x" for initial in "абвгд" for number in range(400)]
        self.assertAlmostEqual(self.peak([*cyrillic, *"цчшэю", *letters]), 2, delta=0.05)

    def test_loss_keeps_its_csv_header(self):
        self.assertIn("in an outage", run("placement loss --repetitions 1 --table-csv loss.csv"))
        self.assertIn("case,chance,lost,no majority,takeover\n", (FOLDER / "loss.csv").read_text())

    def test_a_date_is_a_time(self):
        days = [(f"1990-01-0{day}", f"k{key}") for day in (8, 9) for key in range(50)]
        options = "--columns time,key --every 24h -s static --repetitions 1"
        self.assertEqual(len(peaks(study(options, days), "static", from_s=86400)), 1)

    def test_a_delay_takes_seconds(self):
        text = run("placement staleness --trials 100 --leg W=exp:10s --leg A=10s")
        self.assertIn("exp:10s averages 10000 ms", text.replace("\n", " "))

    def test_no_output_replaces_an_input(self):
        (FOLDER / "input").write_text("1\n")
        for command in ("placement --trace input --table-csv", "cluster --trace input --csv",
                        "cluster --script input --report", "cluster --latency file:input --csv",
                        "cluster --client-leg file:input --csv",
                        "cluster --script - --trace input --csv",
                        "placement latency --service file:input --csv",
                        "placement staleness --sites a,b --pair a-b=file:input --csv"):
            self.assertIn("is an input", run(command + " ./input", status=2))
        for script in "client-leg file:input", "compare strict, latency=file:input":
            self.assertIn("is an input", run("cluster --script - --csv input", script, status=2))
        (FOLDER / "reads.svg").write_text("nodes 3\n")
        self.assertIn("is an input", run("cluster --script reads.svg --charts .", status=2))
        self.assertEqual((FOLDER / "input").read_text(), "1\n")

    def test_wide_tables(self):
        text = lines_of([[f"c{number}" for number in range(200)]] * 2)
        command = "placement --repetitions 1 --trace - --columns key="
        self.assertIn("static", run(command + "c40", text))
        self.assertIn("only the first 128 columns", run(command + "c150", text, status=2))

    def test_two_nodes_can_grow_to_four(self):
        self.assertIn("N=2", run("placement movement -n 2 --to 4 --keys 1k"))

    def test_four_nodes_can_shrink_to_two(self):
        self.assertIn("N=2", run("placement movement -n 4 --to 2 --keys 1k"))
        self.assertIn("3 replicas", run("placement movement -n 4 --to 2 -N 3", status=2))

    def test_file_names_are_escaped(self):
        (FOLDER / "é\x1b[2J").write_text("a\nb\n")
        for command, status in (("placement --repetitions 1 --trace ", 0), ("story ", 2),
                                ("placement --trace no", 2), ("placement --owners no", 2),
                                ("cluster --script ", 2), ("cluster --latency file:", 2),
                                ("placement --csv no/", 8), ("forecast ", 2)):
            notes = run(command + "é\x1b[2J", status=status, wants_notes=True)
            self.assertIn("é\\x1b[2J", notes)
            self.assertNotIn("\x1b", notes)

    def test_a_note_suggests_fewer_ranges_for_a_small_trace(self):
        command = "ranges -s key-split -n 5 -N 1 --repetitions 1"
        scans = [study(command + more, zip(range(2000)))(metric="scan-nodes")[0]
                 for more in (" --vnodes 4", " --vnodes 128", "")]
        self.assertTrue(scans[0] < 2.5 and scans[1] == scans[2] > 4.5, scans)
        self.assertIn("try --vnodes 4\n", run("placement --trace - " + command,
                                              lines_of(zip(range(2000))), wants_notes=True))

    def test_the_setup_gives_the_means_of_delays(self):
        cluster = "cluster -n 3 --keys 9 --rate 9 --probes 0 --repetitions 1 -s static "
        for command in (cluster + "--latency ", cluster + "--leg W=", cluster + "--client-leg ",
                        cluster + "--script - --latency ",
                        "placement staleness --trials 100 --legs "):
            self.assertRegex(" ".join(run(command + "exp:10").split()),
                             "Setup: .*; exp:10 averages 0.1 ms")

    def test_a_node_that_keeps_pausing_steps_aside(self):
        script = ("nodes 3\nkeys 50\nrate 200\nseconds 8\ncompare sloppy, step-aside\n"
                  "at 0s pause n3 for=100ms every=")
        run("cluster --script - --table-csv aside.csv", script + "300ms")
        rows = csv.DictReader((FOLDER / "aside.csv").read_text().splitlines())
        self.assertEqual([float(row["final p99, ms: reads"]) > 30 for row in rows], [True, False])
        run("cluster --script - --table-csv resumed.csv", script + "300ms\nat 2s resume n3")
        rows = csv.DictReader((FOLDER / "resumed.csv").read_text().splitlines())
        self.assertLess(float(next(rows)["final p99, ms: reads"]), 30)
        self.assertIn("a shorter duration", run("cluster --script -", script + "100ms", status=2))

    def test_delays_with_a_unit(self):
        def means(delay):
            return [row["mean"] for row in json.loads(run(
                "cluster -n 3 -r 1 -w 2 --keys 50 --rate 100 --seconds 1 --repetitions 1 -s static "
                "-f json --latency " + delay))["rows"]]
        self.assertEqual(means("exp:4ms"), means("exp:0.25"))
        self.assertEqual(means("4ms"), means("const:4"))

    def test_overloaded_requests_time_out(self):
        rows = json.loads(run("cluster -n 3 --keys 50 --service-us 2000 --rate 450 --seconds 8 "
                              "--timeout 1000 --repetitions 1 -s static -f json"))["rows"]
        self.assertLessEqual(max(row["mean"] or 0 for row in rows if row["metric"] == "p99"), 1000)
        self.assertTrue(0 < max(row["mean"] for row in rows if row["metric"] == "available") < 0.9)


class Files(unittest.TestCase):
    def test_untidy_traces_give_the_clean_result(self):
        clean = "ts,key,op\n" + lines_of((i, f"k{i * i % 37}", "get") for i in range(300))
        untidy = [clean + ",,\n,,\n", clean.replace("\n", "\n,,\n"), ",,\n" + clean,
                  clean.replace(",", ", "), clean.replace(",", " ; ") + " ; ;\r\n",
                  clean.replace(",get", ',"get"').replace(",", ", ") + '"","",""\n']
        for columns in "key=key,time=ts", "time,key,op":
            command = f"placement --trace - --repetitions 1 -f csv --columns {columns}"
            expected = run(command, clean)
            for text in untidy:
                self.assertTrue(run(command, text) == expected, text[:40])

    def test_quoted_blanks_and_punctuation_are_keys(self):
        command = "placement --trace - --repetitions 1"
        self.assertIn(" 2 keys", run(command + " --columns time,key", '1, a\n2, " a"\n3,a\n'))
        self.assertIn(" 3 keys", run(command, "yes\n,\nno\n"))

    def test_the_small_csv_is_the_printed_table(self):
        text = run("placement -s static,static-boost --boost-copies 1,4 --boost-shards 1 "
                   "--theta 1.2 --keys 2k --repetitions 5 --table-csv table.csv --csv all.csv")
        head, *table = csv.reader((FOLDER / "table.csv").read_text().splitlines())
        errors = [float(row["error"])
                  for row in csv.DictReader((FOLDER / "all.csv").read_text().splitlines())
                  if [row["subject"], row["copies"], row["metric"]] ==
                  ["load", "all", "peak/average"]]
        self.assertEqual(head, ["case", "busiest node", "busiest node (standard error)"])
        self.assertEqual(table, [*map(list, re.findall(r"(.*?) +([\d.]+) ± ([\d.]+)", text))])
        self.assertEqual([row[2] for row in table], [f"{error:.2f}" for error in errors])
        self.assertEqual(table[2][0], "boosted sharding (+4 replicas of 1 shard)")

    def test_quorum_sweeps_say_what_they_leave_out(self):
        command = ("cluster -s static -n 3 --shards 4 --theta 0 --keys 50 --rate 1300 --r 1 "
                   "--w 1,2 --probes 20 --t 0 --repetitions 2 --table-csv sweep.csv --charts .")
        self.assertRegex(" ".join(run(command).split()), "leave out.*--disk-us.*--client-leg")
        text = run(command + " --disk-us 500 --client-leg const:0.25")
        first = next(csv.DictReader((FOLDER / "sweep.csv").read_text().splitlines()))
        self.assertNotRegex(text, r"leave\s+out")
        self.assertGreater(float(first["write, ms: p50"]), 0.5 + 2 * 0.25)
        self.assertIn("~" + first["write, ms: p99"], text)
        self.assertEqual([name for name in first if "few" in name],
                         ["write, ms: p99 (too few samples)"])
        self.assertIn('class="whisker"', (FOLDER / "cluster-quorums.svg").read_text())


class Warnings(unittest.TestCase):
    RINGS = "placement latency -N 1 --theta 0 --keys 5k --vnodes 16 --requests 20k "

    def test_columns_with_any_separator(self):
        command = "placement --trace - --repetitions 1"
        for separator, fields in [(" ", "GET cart:{0} {1}"), (" ", "GET cart:{0}"),
                                  *((other, "GET cart:{0} c{1}") for other in "\t,;|")]:
            log = "".join(fields.format(i % 7, i).replace(" ", separator) + "\n" for i in range(99))
            self.assertIn("as in --columns", run(command, log, status=2))
            self.assertNotIn("--columns", run(command + " --layout lines", log, wants_notes=True))

    def test_uneven_columns(self):
        def notes(*forms, status=0):
            log = "".join(forms[i % len(forms)].format(f"k{i % 13}", i) + "\n" for i in range(99))
            return run("placement --trace - --repetitions 1", log, status, wants_notes=True)

        for forms in [("GET {:12} {:5}",), ("GET {} {} ",), ("GET {} {}", "SET {} {} 60"),
                      ("GET,{},{}", "SET,{},{},60"), ("{},,", "{},a,b")]:
            self.assertIn("have 3 columns", notes(*forms, status=2))
        self.assertNotIn("--columns", notes("{}   ") + notes("{}", "New York"))

    def test_one_overloaded_repetition_marks_a_latency(self):
        text = run(self.RINGS + "--load 0.3,0.7 --details --each each.csv --csv all.csv "
                   "--table-csv table.csv --report page.html --charts .")
        overloaded = [(row["scheme"], row["at"])
                      for row in csv.DictReader((FOLDER / "each.csv").read_text().splitlines())
                      if row["metric"] == "busiest" and float(row["value"]) >= 1]
        self.assertEqual(set(overloaded), {("ring", "0.7")})
        self.assertLess(len(overloaded), 5)
        answer, details = text.split("latency: details")
        self.assertEqual(len(re.findall(r"\*\d", answer)), 1)
        self.assertRegex(answer, r"70% of capacity +[\d.]+ ± [\d.]+ +\*\d")
        self.assertRegex(" ".join(answer.split()), "static sharding has a lower.*overloaded node")
        self.assertIn("Overload prevents a comparison", run(self.RINGS + "--load 0.9"))
        self.assertEqual(["ring" in line for line in details.splitlines() if "*" in line], [True])
        for name in "page.html", "latency-reads.svg":
            self.assertRegex((FOLDER / name).read_text(), '(?s)includes overload.*rect class="line')
        self.assertRegex((FOLDER / "page.html").read_text(), r"<td>0.7</td><td>\*\d")
        for name in "all.csv", "table.csv":
            self.assertNotRegex((FOLDER / name).read_text(), r"\*|overload")

    def test_hedges_can_overload(self):
        command = "placement latency -s static --theta 0 --keys 5k --requests 5k --load 0.8 --hedge"
        self.assertRegex(run(command + " 1"), r"the p99 is \*\d")
        self.assertNotIn("*", run(command + " 50"))

    def test_only_an_open_load_overloads_a_cluster(self):
        command = ("cluster -s static -n 3 --shards 4 --theta 0 --keys 50 --service-us 1000 "
                   "--probes 0 --repetitions 1 ")
        self.assertRegex(run(command + "--rate 1200 --w 1,2 --charts ."), r"\*\d")
        self.assertIn("(overloaded)", (FOLDER / "cluster-quorums.svg").read_text())
        run(command + "--rate 1200 --charts .")
        self.assertRegex((FOLDER / "cluster-reads.svg").read_text(), r">\*[\d.]+ ms</text>")
        self.assertNotIn("*", run(command + "--rate 100") + run(command + "--clients 50"))
        self.assertNotIn("*-", run(command + "--rate 5000"))  # every request fails
        self.assertRegex(run(command + "--rate 800 --kill 3@0.5 --seconds 2"), r"\*\d")
        self.assertNotIn("*", run(command + "--rate 800 --seconds 2")
                         + run(command + "--rate 300 --kill 3@0.5 --seconds 2"))

    def test_growth_separates_joins_from_doubling(self):
        def answer(options=""):
            return " ".join(run("placement growth --keys 5k --theta 0 " + options).split())

        self.assertRegex(answer(), "In joins and leaves, the difference in the data moved is not "
                         ".*the doubling, static sharding moves less.*add 1 x 5; double; hot 5%")
        joins = answer("--steps=add;add;add;add;add")
        self.assertNotIn("doubl", joins)
        self.assertEqual(re.findall(r"([\d.]+%) ±", answer().partition("leaves alone")[2]),
                         re.findall(r"([\d.]+%) ±", joins))

    def test_the_setup_names_the_defaults_that_decide(self):
        for question, option, default, other in (
                ("latency --requests 1k", "--reads", "spread", "primary"),
                ("loss", "--outage", "0.01", "0.5"), ("ranges --trace -", "--scan", "100", "7")):
            for given, value in ("", default), (f"{option} {other}", other):
                text = run(f"placement {question} --keys 1k --repetitions 1 {given}",
                           lines_of([f"k{i}"] for i in range(500)))
                setup = " ".join(text.partition("Setup:")[2].split())
                self.assertEqual(re.findall(option + r" ([\d.]*\w+)", setup), [value])

    def test_the_summary_shows_how_columns_were_read(self):
        def notes(line, columns):
            return run(f"placement --trace - --repetitions 1 --columns={columns}", line * 3,
                       wants_notes=True)

        self.assertIn("separated by ';', first key '10.0.0.1 GET (X11'",
                      notes("10.0.0.1 GET (X11; Linux)\n", "key"))
        self.assertIn("separated by single blanks, first key '7'", notes(" 7 k1 100\n", "-,key"))
        self.assertIn("separated by tabs, first key 'k1'", notes("7\tk1\n", "-,key"))


unittest.main()
