# SPDX-License-Identifier: Apache-2.0
"""Sends the same commands on sets and sorted sets to redis-server and quorate, and compares them.

Usage: redis_sorted.py SEED STEPS REDIS_PORT QUORATE_PORT...
"""
import random
import socket
import sys

SCORES = ["inf", "-inf", "+inf", "0.5", "-2.25", "1e3", "1700000000123"]
INEXACT = ["0.1", "1e300", "-1e-300", "5e-324", "3.141592653589793"]
INVALID = ["", "nan", "x", "1e999", "1 ", "(", "1.5", "limit"]
OFFSETS = [*range(10), 40, 130, 700]
NAMES = ["", "\0", "a", "a\0", "a\0\0", "ab", "\xff", "\xff\xff", "m" * 300]
SCRIPT = """local replies, at = {}, 1
while ARGV[at] do
    local reply = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
    replies[#replies + 1] = type(reply) == 'table' and reply.err and 'error' or reply
    at = at + ARGV[at] + 1
end
return replies"""
SET_SCRIPT = "local r = redis.pcall(ARGV[1], unpack(KEYS)) table.sort(r) return r.err and 0 or r"
UNORDERED = ["sinter", "sdiff", "sunion", "keys"]


class Connection:
    def __init__(self, port, protocol):
        self.file = socket.create_connection(("127.0.0.1", int(port)), 60).makefile("rwb", 1 << 16)
        self.run([["hello", protocol]])

    def read(self):
        line = self.file.readline()
        assert line, "the connection was closed"
        if line[:1] in b"$=" and int(line[1:]) >= 0:
            return line + self.file.read(int(line[1:]) + 2)
        if line[:1] in b"*%~":
            return [line] + [self.read() for _ in range(int(line[1:]) * (1 + (line[:1] == b"%")))]
        return line

    def run(self, commands):
        for command in commands:
            words = "".join(f"${len(str(word))}\r\n{word}\r\n" for word in command)
            self.file.write(f"*{len(command)}\r\n{words}".encode("latin-1"))
        self.file.flush()
        return [self.read() for _ in commands]


def maybe(*words, chance=0.4):
    return list(words) if random.random() < chance else []


class Key:
    """Ranges by name are defined only if all scores are equal, as in a key that is `flat`."""

    def __init__(self, name, size, flat=False):
        self.name, self.size, self.flat = "{t}" + name, size, flat

    def member(self):
        return random.choice(NAMES) if maybe(1, chance=0.2) else f"m{random.randrange(self.size)}"

    def score(self):
        if self.flat:
            return 0
        return random.choice(SCORES) if maybe(1, chance=0.2) else random.randint(-3, self.size // 2)

    def rank(self):
        return random.randint(*random.choice([(-4, 4), (-self.size, self.size)]))

    def bounds(self, order):
        if order == "rank":
            return [self.rank(), self.rank()]
        if order == "score":
            return [random.choice([end, self.score(), f"({self.score()}"])
                    for end in ("-inf", "inf")]
        return [random.choice([end, "[" + self.member(), "(" + self.member()]) for end in "-+"]

    def add(self, count):
        return [word for _ in range(count) for word in (self.score(), self.member())]

    def listing(self, order):
        reverse = maybe("rev")
        by = [] if order == "rank" else ["by" + order]
        words = self.bounds(order)[::-1 if reverse and by else 1]
        words += maybe("withscores", chance=0.05 if order == "lex" else 0.5)
        words += maybe("limit", random.choice(OFFSETS), self.rank(), chance=0.6 if by else 0.05)
        if maybe(1):
            return ["zrange", *words, *by, *reverse]
        return ["".join(["z", *reverse, "range", *by]), *words]

    def command(self):
        order = random.choice(["rank", "score"] + ["lex"] * 3 * self.flat)
        options = [word for word in ("nx", "xx", "gt", "lt", "ch", "incr") if maybe(1, chance=0.2)]
        name, *words = random.choice([
            ["zadd", *self.add(random.randint(1, 6))],
            *[["zadd", *options, *self.add(random.choice([1, 1, 4]))]] * 3,
            ["zincrby", *self.add(1)],
            ["zrem", self.member(), *maybe(self.member())],
            [random.choice(["zpopmin", "zpopmax"]), *maybe(random.randint(-1, 12))],
            random.choice([["zscore", self.member()], ["zmscore", self.member(), self.member()]]),
            *[[random.choice(["zrank", "zrevrank"]), self.member()]] * 2,
            ["zlexcount", *self.bounds(order)] if order == "lex"
            else ["zcount", *self.bounds("score")],
            maybe("zremrangeby" + order, *self.bounds(order), chance=self.size**-0.3) or ["zcard"],
            random.choice([["type"], ["exists"], ["persist"], ["scard"], ["get"]]),
            maybe("expireat", 2**32 + random.randrange(9)) or ["expiretime"],
            *[self.listing(order)] * 5,
        ])
        if words and name[0] == "z" and not self.flat and maybe(1, chance=0.08):
            words[random.randrange(len(words))] = random.choice(INVALID)
        return [name, self.name, *words]

    def step(self, other):
        keys = [self, *maybe(other)]
        commands = [random.choice(keys).command() for _ in range(random.randint(1, 5))]
        draw = random.random()
        if draw < 0.15:
            return [*maybe(["watch", self.name]), ["multi"], *commands, ["exec"]]
        if draw < 0.3:
            return [["eval", SCRIPT, len(keys), *[key.name for key in keys],
                     *[w for c in commands for w in (len(c), *c)]]]
        if draw < 0.33:
            return [["zadd", self.name, *self.add(self.size)]]
        if draw > 0.95:
            names = random.sample(["none", "{t}none", self.name, other.name], random.randint(1, 3))
            words = [len(names), *names, random.choice(["min", "MAX"]),
                     *maybe("count", random.randint(0, 9)), *maybe("count", chance=0.05)]
            if maybe(1, chance=0.2):
                words[random.randrange(len(words))] = random.choice([*INVALID, 1, 9])
            return [["zmpop", *words]]
        if draw < 0.35 and self.size < 100:
            return [["copy", self.name, "copy", "replace"], ["rename", "copy", self.name]]
        return commands


def set_steps(count):
    """The sizes lie around those at which a set is probed instead of read."""
    sizes = {"{t}s3": 3, "s20": 20, "{t}s40": 40, "s300": 300, "{t}s1100": 1100}
    yield [["sadd", name, *random.sample(range(size + 20), size)] for name, size in sizes.items()]
    for _ in range(count):
        names = random.choices([*sizes] * 4 + ["{t}none", "{t}hash"], k=random.randint(1, 3))
        command = random.choice(["sinter", "sinter", "sdiff", "sdiff", "sunion"])
        yield [[random.choice(["sadd", "srem"]), random.choice([*sizes]), random.randrange(40)],
               ["sintercard", len(names), *names, *maybe("limit", 5)], [command, *names]]
        if all(name.startswith("{t}") for name in names):
            yield [["eval", SET_SCRIPT, len(names), *names, command]]
    yield [["keys", "*"], ["dbsize"], ["del", *sizes]]


def steps(count):
    keys = [Key("small", 8), Key("names", 8, True), Key("medium", 400), Key("words", 200, True)]
    yield [["set", "{t}string", 1], ["hset", "{t}hash", "m1", 1], ["zadd", "one", 1.5, "a"]]
    yield [["zadd", "scan", 3, "a", 1, "c", 2.5, "b"], ["zscan", "scan", 0, "match", "[ab]"]]
    for name in ("one", "none", "{t}hash"):
        for words in ([], [0], [5], [-3, "withscores"], [1, "withvalues"], ["x"]):
            yield [["zrandmember", name, *words], ["zscan", name, 0]]
    keys = keys * 5 + [Key("large", 2500), Key("string", 3), Key("hash", 3)]
    for key in keys[-7:]:
        yield [["zadd", key.name, *key.add(key.size)]]
    for _ in range(count):
        yield random.choice(keys).step(random.choice(keys))
    yield [["zrange", key.name, 0, -1, "withscores"] for key in keys[-7:]]
    yield from set_steps(count // 10)


def main(seed, count, theirs, *ours):
    random.seed(int(seed))
    servers = [[Connection(port, protocol) for port in (theirs, *ours)] for protocol in (2, 3)]
    # Since 7.2, Redis prints the shortest digits of a score instead of 17. Redis 8 also parses
    # scores more strictly, and can return members for a negative offset.
    if b"redis_version:7.0." in servers[0][0].run([["info", "server"]])[0]:
        SCORES.extend(["0x10", *INEXACT])
        INVALID.extend([" 1", "9223372036854775807"])
        OFFSETS.append(-1)
    for commands in steps(int(count)):
        redis, *nodes = random.choice(servers)
        for command, wanted, got in zip(commands, redis.run(commands),
                                        random.choice(nodes).run(commands)):
            if got != wanted and not (command[0] in UNORDERED and sorted(got) == sorted(wanted)):
                sys.exit(f"seed {seed}: {command!r:.900}\nof {commands!r:.900}\n"
                         f"Redis:   {wanted!r:.900}\nquorate: {got!r:.900}")


if __name__ == "__main__":
    main(*sys.argv[1:])
