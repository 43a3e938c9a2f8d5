# SPDX-License-Identifier: Apache-2.0
"""Supplies what depends on the project's package.json. Everything else is in pyproject.toml."""
import email
import json
from pathlib import Path

from setuptools import setup  # type: ignore


def version_and_readme() -> tuple[str, str]:
    """The README's links that leave the package lead to this release in the repository."""
    here = Path(__file__).resolve().parent
    if (here / "PKG-INFO").exists():  # a source distribution has only this folder
        info = email.message_from_string((here / "PKG-INFO").read_text("utf-8"))
        return str(info["Version"]), str(info.get_payload())
    project = json.loads((here.parents[1] / "package.json").read_bytes())
    root = f"{project['repository']}/blob/v{project['version']}"
    text = (here / "README.md").read_text("utf-8").replace("](../../", f"]({root}/")
    return project["version"], text.replace("](../", f"]({root}/client/")


version, readme = version_and_readme()
setup(version=version, long_description=readme, long_description_content_type="text/markdown")
