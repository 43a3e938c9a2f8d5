# SPDX-License-Identifier: Apache-2.0
"""Starts this build on a cluster that a release left in the middle of a transfer."""
import json
import subprocess
from pathlib import Path

RELEASED = Path(__file__).parent.parent / "released"


def start_saved(drill, name):
    """The archive has the data directories, and state.json with the attributes of the drill."""
    cluster = drill.cluster
    subprocess.run(["tar", "xJf", RELEASED / f"{name}.tar.xz", "-C", cluster.folder], check=True)
    state = json.loads((cluster.folder / "state.json").read_text())
    vars(drill).update(state)
    cluster.settings = state["settings"]
    for node in state["nodes"]:
        cluster.start(node)
    return state
