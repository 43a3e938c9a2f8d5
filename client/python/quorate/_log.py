# SPDX-License-Identifier: Apache-2.0
"""The client's logger. Its records name only methods, addresses and error codes, because the text
of a node's error may quote a key. Their level is DEBUG, so an application must ask for them."""
import logging

log = logging.getLogger("quorate")
