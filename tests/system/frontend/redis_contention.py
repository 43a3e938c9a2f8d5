# SPDX-License-Identifier: Apache-2.0
"""Clients move amounts between random keys out of ten with blocks, while a node is paused and then
killed. Every client must make progress in every phase, and the blocks that succeed have one order.

    redis_contention.py PID URL...    PID is that of the last node, to which no client connects
"""

import graphlib
import os
import random
import signal
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

CLIENTS, KEYS, BLOCKS_PER_PHASE, PATIENCE_S = 64, 10, 2, 120
victim, addresses = int(sys.argv[1]), [url.split('//')[1].rsplit(':', 1) for url in sys.argv[2:-1]]
done = [[] for _ in range(CLIENTS)]  # for each block, the results of its increments by key
errors, is_over = [], threading.Event()


def connect(number):
    host, port = addresses[number % len(addresses)]
    return socket.create_connection((host, int(port)), PATIENCE_S).makefile('rwb')


def block(stream, commands):
    """Returns the lines of the reply to EXEC, or an error as text."""
    stream.write(''.join(f'{line}\r\n' for line in ('MULTI', *commands, 'EXEC')).encode())
    stream.flush()
    head = [stream.readline() for _ in range(len(commands) + 2)][-1]
    return [stream.readline() for _ in commands] if head.startswith(b'*') else head.decode()


def client(number):
    stream = connect(number)
    while not is_over.is_set():
        keys = random.sample(range(KEYS), random.randint(2, 4))
        reply = block(stream, [f'INCR k{key}' for key in keys])
        if isinstance(reply, str):
            errors.append(reply)
        else:
            done[number].append({key: int(line[1:]) for key, line in zip(keys, reply)})


def progress(phase):
    """Returns the errors of that time."""
    before, known, end = list(map(len, done)), len(errors), time.monotonic() + PATIENCE_S
    while any(len(blocks) < count + BLOCKS_PER_PHASE for blocks, count in zip(done, before)):
        assert time.monotonic() < end, f'a client makes no progress {phase}: {errors[-3:]}'
        time.sleep(0.05)
    return errors[known:]


def check_order():
    blocks, order = [one for blocks in done for one in blocks], graphlib.TopologicalSorter()
    for key in range(KEYS):
        places = sorted((one[key], i) for i, one in enumerate(blocks) if key in one)
        for (earlier, first), (later, second) in zip(places, places[1:]):
            assert earlier < later, f'two blocks got the number {later}'
            order.add(second, first)
    order.prepare()  # raises CycleError
    print(len(blocks), 'blocks have one order;', len(errors), 'failed')


with ThreadPoolExecutor(CLIENTS) as pool:
    clients = [pool.submit(client, number) for number in range(CLIENTS)]
    try:
        assert not progress('in a healthy cluster'), errors[:3]
        assert block(connect(0), [f'SET large{i} 1' for i in range(3000)]) == [b'+OK\r\n'] * 3000
        os.kill(victim, signal.SIGSTOP)
        progress('during a pause')
        os.kill(victim, signal.SIGCONT)
        progress('after a pause')
        os.kill(victim, signal.SIGKILL)
        progress('just after a kill')
        assert not progress('with a node down'), errors[-3:]
    finally:
        is_over.set()
    [one.result() for one in clients]
check_order()
