# SPDX-License-Identifier: Apache-2.0
"""Takes the version from the project's package.json. Everything else is in pyproject.toml."""
import email
import json
from pathlib import Path

from setuptools import setup  # type: ignore


def version() -> str:
    here = Path(__file__).resolve().parent
    if (here / "PKG-INFO").exists():  # a source distribution has only this folder
        return str(email.message_from_bytes((here / "PKG-INFO").read_bytes())["Version"])
    return str(json.loads((here.parents[1] / "package.json").read_bytes())["version"])


setup(version=version())
