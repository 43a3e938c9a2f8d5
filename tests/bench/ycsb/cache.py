# SPDX-License-Identifier: Apache-2.0
"""cache.py FILE...: reads files into the page cache, from which some hosts evict idle pages.

Plain sequential reads would create large folios, which make later writes of single pages slower.
"""
import contextlib
import mmap
import sys

CHUNK = 128 * 1024

for path in sys.argv[1:]:
    # A compaction may have removed the file, or not have written to it yet.
    with contextlib.suppress(FileNotFoundError, ValueError), open(path, "rb") as file:
        with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as pages:
            pages.madvise(mmap.MADV_RANDOM)
            for start in range(0, len(pages), CHUNK):
                pages.madvise(mmap.MADV_WILLNEED, start, CHUNK)
            bytes(pages[::mmap.PAGESIZE])
