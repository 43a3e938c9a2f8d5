#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Keeps a full-text index of the bucket "articles" in the SQLite file index.db.

The cursor is committed together with its events, so the program can be killed at any time.
"""
import sqlite3

import quorate

index = sqlite3.connect("index.db")
index.executescript("""
    CREATE TABLE IF NOT EXISTS keys (id INTEGER PRIMARY KEY, key UNIQUE, hash, stale);
    CREATE INDEX IF NOT EXISTS by_hash ON keys (hash);
    CREATE VIRTUAL TABLE IF NOT EXISTS texts USING fts5 (text);
    CREATE TABLE IF NOT EXISTS feed (id INTEGER PRIMARY KEY, cursor);
""")


def remove(where: str, *values: object) -> None:
    index.execute(f"DELETE FROM texts WHERE rowid IN (SELECT id FROM keys WHERE {where})", values)
    index.execute(f"DELETE FROM keys WHERE {where}", values)


cursor, = index.execute("SELECT max(cursor) FROM feed").fetchone()
for event in quorate.Client().bucket("articles").watch(cursor=cursor, snapshot=True, resync=True):
    if event.kind in ("put", "delete"):
        remove("key = ?", event.key)
    if event.kind == "put" and event.entry is not None:
        row = index.execute("INSERT INTO keys VALUES (NULL, ?, ?, 0)", (event.key, event.hash))
        text = b"\n".join(event.entry.values).decode(errors="replace")  # all siblings
        index.execute("INSERT INTO texts (rowid, text) VALUES (?, ?)", (row.lastrowid, text))
    elif event.kind == "reset" and event.hashes:
        index.execute("UPDATE keys SET stale = 1 WHERE hash BETWEEN ? AND ?",
                      (event.hashes[0], event.hashes[-1]))
    elif event.kind == "sweep" and event.hashes:
        remove("stale AND hash BETWEEN ? AND ?", event.hashes[0], event.hashes[-1])
    elif event.kind == "cursor":
        index.execute("REPLACE INTO feed VALUES (1, ?)", (event.cursor,))
        index.commit()
