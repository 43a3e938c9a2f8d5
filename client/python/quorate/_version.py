# SPDX-License-Identifier: Apache-2.0
"""The package's version, whose one source is the project's package.json."""
import importlib.metadata
import json
from pathlib import Path


def version() -> str:
    try:
        folder = Path(__file__).resolve().parent
        if folder.parts[-3:-1] == ("client", "python"):  # a checkout
            return str(json.loads((folder.parents[2] / "package.json").read_bytes())["version"])
        return importlib.metadata.version("quorate")
    except (OSError, KeyError, importlib.metadata.PackageNotFoundError):  # the folder was copied
        return "0+unknown"
