# SPDX-License-Identifier: Apache-2.0
"""A move ends while clients write, although its receiver is killed in the middle."""
from real_cluster import run_cases
from transfer_drill import TransferDrill
from transfer_writers import hot_counter, increments, lock_uses, mixed, new_keys

KEYS = 30000


def move_through_a_kill(cluster):
    drill = TransferDrill(cluster)
    drill.form(4)
    drill.write_old_keys(KEYS)
    drill.add_writer(mixed(increments(KEYS), new_keys()), rate=2000)
    drill.add_writer(mixed(lock_uses(), hot_counter("hot")), rate=600)
    cluster.limit_repair("200K")
    drill.start_writers()
    drill.move()
    drill.await_copies(KEYS // 3)
    drill.crash(drill.receiver)
    drill.await_copies(KEYS // 10)
    cluster.limit_repair("500K")
    drill.finish(may_fail=True)


run_cases({"a move through a kill": move_through_a_kill}, 1)
