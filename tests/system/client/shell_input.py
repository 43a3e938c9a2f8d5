# SPDX-License-Identifier: Apache-2.0
"""The cases of shell_input_test.sh. They judge by the stored data, and not by replies."""
import base64
import json
import os
import pty
import random
import re
import signal
import shlex
import subprocess
import termios
import unittest
from pathlib import Path

EDITS = b'libedit' in subprocess.run('ldd "$QUORATE_BIN/quorate"', shell=True,
                                     capture_output=True).stdout


def quorate(*words, script=b''):
    return subprocess.run(['quorate', *words], input=script, capture_output=True)


def run(*lines):
    return quorate('shell', script=b''.join(os.fsencode(line) + b'\n' for line in lines))


def stored(bucket):
    def member(record, name, encoding):
        return (base64.b64decode if record.get(encoding) else str.encode)(record[name])
    records = map(json.loads, quorate('dump', '-b', bucket, '-r', 'all').stdout.splitlines())
    return {member(record, 'key', 'key_encoding'): member(record, 'value', 'encoding')
            for record in records if 'key' in record}


def quoted(value, rng):
    """One of the three spellings of quorate(1)."""
    style = rng.randrange(3)
    if style == 0 and value and b'\n' not in value and not value.endswith((b'\r', b'\t')):
        return re.sub(rb'([^A-Za-z0-9\x80-\xff])', rb'\\\1', value)
    if style == 1:
        return b'"' + re.sub(rb'(["\\])', rb'\\\1', value) + b'"'
    return b"'" + value.replace(b"'", b"'\\''") + b"'"


def random_puts(alphabet, count):
    rng = random.Random(1)
    pieces = [bytes([byte]) for byte in alphabet] + [
        piece.encode() for piece in '\\"\'{[#>|& \t-@é€\x85😀' * 8]
    values = {b'k%d' % i: b''.join(rng.choices(pieces, k=rng.randrange(20))) for i in range(count)}
    return values, [b'put --literal -- %s %s' % (key, quoted(value, rng))
                    for key, value in values.items()]


class Terminal:
    def __init__(self, bucket, **variables):
        self.pid, self.screen = pty.fork()
        if not self.pid:
            os.execvpe('quorate', ['quorate', 'shell'],
                       {**os.environ, 'TERM': 'vt100', 'NO_COLOR': '1', 'LC_ALL': 'C', **variables})
        self.prompt = f'\nquorate bucket={bucket}> '
        self.press(b'', '\nquorate> ')
        self.enter(f'\\set bucket {bucket}')

    def press(self, keys, ending):
        os.write(self.screen, os.fsencode(keys))
        shown = b''
        while not shown.endswith(ending.encode()):
            shown += os.read(self.screen, 4096)
        return shown.decode(errors='replace')

    def enter(self, line):
        return self.press(os.fsencode(line) + b'\r', self.prompt)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        os.close(self.screen)


class Case(unittest.TestCase):
    def setUp(self):
        signal.alarm(300)

    def fails(self, done, code, *texts):
        self.assertEqual(done.returncode, code, done.stderr)
        for text in texts:
            self.assertIn(text, done.stderr.decode(errors='replace'))


class Script(Case):
    def test_random_bytes(self):
        values, lines = random_puts(set(range(1, 256)) - {10}, 300)
        done = run('\\set bucket random', *lines)
        self.fails(done, 0)
        self.assertNotIn(b'warning', done.stderr)
        self.assertEqual(stored('random'), values)

    def test_line_ends_and_marks(self):
        text = '# a comment\n\\set bucket {}\n\nput old 1\nput a "é x"\ndel old\nput b 2\n'
        forms = {'crlf': (lambda t: t.replace('\n', '\r\n').encode(), None),
                 'mark': (lambda t: t.replace('\n', '\r\n').encode('utf-8-sig'), None),
                 'unended': (lambda t: t.rstrip().encode(), None),
                 'cr': (lambda t: t.replace('\n', '\r').encode(), 'bare carriage return'),
                 'crcrlf': (lambda t: t.replace('\n', '\r\r\n').encode(), 'bare carriage return'),
                 'utf16': (lambda t: t.encode('utf-16'), 'UTF-16'),
                 'utf16be': (lambda t: t.encode('utf-16-be'), 'save the script as UTF-8'),
                 'marks': (lambda t: ('\n\ufeff' + t).encode(), r'\xef\xbb\xbf'),
                 'nul': (lambda t: ('\n\n#\0' + t).encode(), 'line 3 contains a NUL')}
        for name, (save, cause) in forms.items():
            with self.subTest(name):
                done = quorate('shell', script=save(text.format(name)))
                self.fails(done, 2 if cause else 0, cause or '')
                self.assertEqual(stored(name), {} if cause else {b'a': 'é x'.encode(), b'b': b'2'})

    def test_refusals_show_what_works(self):
        for line, advice in {r'put k {"name": "Ann"} -w 2': """'{"name": "Ann"}'""",
                             r'put k "["a"]"': """'["a"]'""",
                             r'put k C:\temp\new': r"'C:\temp\new'",
                             r'put k C:\Übung': r"'C:\Übung'",
                             'put k \\': 'join the lines',
                             'put\tk\t"say ""hi"""': 'spreadsheet',
                             '"put k a,b"': 'spreadsheet',
                             'put k #ff0000': "'#ff0000'",
                             'put k -5': '-- -5',
                             'put k @ann': '--literal',
                             'put k v --nonsense': 'nonsense',
                             'put k v -w 99': 'give a number'}.items():
            with self.subTest(line):
                self.fails(run('\\set bucket refused', line, 'put never 1'), 2, 'line 2: ', advice)
        self.assertEqual(stored('refused'), {})

    def test_hints(self):
        self.fails(run('', 'get missing'), 1, 'line 2: get failed with exit code 1: not found')
        self.fails(run('! get new', 'put new 1 --if last'), 7, '--if-absent')
        self.fails(run('set add tags red', 'del tags'), 0, "del tags -b '$redis.0'")
        self.fails(run('counter add hits', 'expire hits --ttl 1h'), 1, "hits -b '$redis.0'")
        self.fails(run('keys *'), 0, 'a prefix')
        self.fails(run('set add rooms lobby #general'), 2, "line 1: ", "'#general'")
        self.fails(run('counter add tags'), 2, 'quorate: counter add')
        self.assertEqual(run('#!/bin/sh', 'put fresh 1 # why', 'del fresh').stderr, b'')

    def test_doubtful_words_are_refused(self):
        cases = [('one;', 'one;', "write 'one;'"), ('a&&b', 'a&&b', "write 'a&&b'"),
                 ('<file', '<file', "write '<file'"), (r"it\'s;", "it's;", r"write 'it'\''s;'"),
                 ('a #b', 'a', "write '#b'"),
                 ("O'Brien D'Arcy", 'OBrien DArcy', "gives 'OBrien DArcy'"),
                 ("'O''Brien'", 'OBrien', "gives 'OBrien'"),
                 ('"<a href="x">"', '<a href=x>', "gives '<a href=x>'"),
                 ('id:{"a":1}', 'id:{a:1}', "gives 'id:{a:1}'"),
                 ("{'a':1}", '{a:1}', "gives '{a:1}'"), ('a="b"', 'a=b', "gives 'a=b'"),
                 ("{t}O'B D'A", '{t}OB DA', "gives '{t}OB DA'"),
                 ("'a;b&&c'", 'a;b&&c', None), (r'\<a\;\&&', '<a;&&', None),
                 ('a&b<c # d; e', 'a&b<c', None), (r"'it'\''s'", "it's", None),
                 ('{user1}:"a b"', '{user1}:a b', None), ('"O\'B"', "O'B", None),
                 ('v --bucket="in; doubt"', 'v', None), ('&', '&', "write '&'"),
                 ("'&'", '&', None), ('&a|b&', '&a|b&', None),
                 *((shlex.quote(text), text, None) for text in ("O'Brien", "'a' b''c'"))]
        for i, (typed, _, advice) in enumerate(cases):
            with self.subTest(typed):
                done = run('\\set bucket a;b bucket="in; doubt"', f'put k{i} {typed}')
                self.fails(done, *([2, 'line 2: ', advice] if advice else [0]))
        self.assertEqual(stored('in; doubt'), {b'k%d' % i: value.encode() for i, (_, value, advice)
                                               in enumerate(cases) if not advice})

    def test_levels_spare_conditional_requests(self):
        self.fails(run('\\set r all w all pr 1 pw 1', 'put lock 1 --if-absent', 'get lock --latest',
                       'put lock 2 --if last', 'put lock 3 --if-present'), 0)

    def test_load_and_the_bucket(self):
        named = '{"bucket":"named","key":"%s","value":"1"}\n'
        Path('plain.tsv').write_text('alice\t1\n')
        Path('mixed.jsonl').write_text(named % 'early' + '{"key":"alice","value":"1"}\n')
        Path('named.jsonl').write_text(named % 'a')
        self.fails(run('\\set bucket staging', 'load plain.tsv'), 2, '-b staging')
        self.fails(run('\\set bucket staging', 'load mixed.jsonl'), 2, 'mixed.jsonl:2')
        os.mkfifo('pipe')
        with subprocess.Popen('cat plain.tsv >pipe', shell=True):
            self.fails(run('\\set bucket staging', 'load pipe'), 2, '-b staging')
        self.fails(run('\\set bucket staging', 'load named.jsonl', 'load plain.tsv -b staging'), 0)
        self.assertNotIn(b'alice', stored('default'))
        self.assertEqual((stored('named'), stored('staging')), ({b'a': b'1'}, {b'alice': b'1'}))

    def test_a_child_gives_the_same(self):
        def result(name, option, last):
            lines = ['put a 1', 'put b 2 --ttl=1h', 'get a b -f tsv', 'put a 3 --context last',
                     'get a -r all --format raw', 'keys --limit 1', 'keys', 'keys --after a',
                     'expire a --ttl never', 'put c 1 --if-absent', 'get c --latest', 'del b',
                     'put d @/dev/stdin', 'quorate get d', 'get --help', 'put --he', 'del -?',
                     'counter add NAME -5', 'counter get NAME', 'set add NAME-s x y',
                     'set has NAME-s x', 'set remove NAME-s x', 'set members NAME-s',
                     'hash put NAME-h f 1', 'hash add NAME-h f', 'hash get NAME-h', last, 'get a']
            done = run(f'\\set bucket {name} w all',
                       *(line.replace('NAME', name) + option for line in lines))
            text = (done.stdout + done.stderr).decode().replace(name, 'NAME')
            return done.returncode, re.sub(r'(token|dot|written) .*|, not unanimous|, unanimous|'
                                           r'replies +\d|\d acknowledgements', '', text)
        for i, (last, code) in enumerate([('get a', 0), ('get none', 1), ('put a', 2),
                                          ('put c 2 --if-absent', 7)]):
            here = result(f'here{i}', '', last)
            self.assertEqual(here[0], code, here[1])
            self.assertEqual(here, result(f'child{i}', ' --timeout 30s', last))

    def test_connections(self):
        def connections():
            """Closed ones stay listed for a minute."""
            rows = Path('/proc/net/tcp').read_text().splitlines()[1:]
            return {tuple(row.split()[1:3]) for row in rows}
        before = connections()
        lines = ('put k# v', 'get k#', '\\set bucket many r all', 'counter add n#',
                 'get k0 --latest')
        self.fails(run('\\set bucket many', *(line.replace('#', str(i))
                                              for i in range(250) for line in lines)), 0)
        opened = [remote for _, remote in connections() - before]
        for endpoint in os.environ['QUORATE_ENDPOINTS'].split(','):
            self.assertLessEqual(opened.count('0100007F:%04X' % int(endpoint.split(':')[1])), 4)


@unittest.skipUnless(EDITS, 'quorate was built without libedit')
class Prompt(Case):
    def test_random_bytes(self):
        values, lines = random_puts([9, *[10] * 9, *range(32, 127), *range(128, 256)], 60)
        with Terminal('typed') as terminal:
            for line in lines:
                terminal.enter(line)
        self.assertEqual(stored('typed'), values)

    def test_pasted_text(self):
        with Terminal('pasted') as terminal:
            for key in 'a', 'b', 'ab', 'log':
                terminal.enter(f'put {key} 1')
            terminal.enter('del a\tb')
            terminal.enter('put note "todo:\rdel log\r"')
            terminal.enter(b'put drink caf\xe9')
            self.assertIn('join the lines', terminal.enter('put k "a\\\rdel log\r"'))
            for operator in '> ', '>', '| ', '&& del ':
                self.assertIn('no pipes', terminal.enter(f'del ab {operator}log'))
            terminal.enter("put arrow '>'")
            terminal.press("put lost 'x\r", "bucket=pasted'> ")
            terminal.press('\3', terminal.prompt)
            for line in 'counter add n', 'dump', 'backup saved', 'restore saved --dry-run':
                self.assertIn("regardless of the prompt's bucket", terminal.enter(line))
        self.assertEqual(stored('pasted'), {b'ab': b'1', b'log': b'1', b'arrow': b'>',
                                            b'note': b'todo:\ndel log\n', b'drink': b'caf\xe9'})

    def test_a_second_command_is_refused(self):
        with Terminal('second') as terminal:
            terminal.enter('put orders 1')
            for line, word in {'del tmp; get orders': 'tmp;', 'del tmp&&get orders': 'tmp&&get',
                               'put doc <file.json': '<file.json',
                               'del a & get orders': '&'}.items():
                self.assertIn(f"write '{word}'", terminal.enter(line))
            self.assertRegex(terminal.enter("put k alert('x');"),
                             r"quotes inside a word would be removed, which gives 'alert\(x\);'")
            self.assertIn('not its exact spelling', terminal.enter('put k ' + 'x' * 200 + ';'))
            self.assertIn("gives 'OBrien'", terminal.enter("put name 'O''Brien'"))
        self.assertEqual(stored('second'), {b'orders': b'1'})

    def test_completion_quotes_operators(self):
        with Terminal('completed') as terminal:
            terminal.enter("put a 1 -b 'odd<;&&z'")
            self.assertIn(r'\<\;\&\&z', terminal.press('put b 2 -b odd\t', 'z '))
            terminal.enter('')
        self.assertEqual(stored('odd<;&&z'), {b'a': b'1', b'b': b'2'})

    def test_editrc_cannot_unbind_tab(self):
        for i, binding in enumerate(['bind -e', 'bind -v', 'bind -s ^I x']):
            Path('.editrc').write_text(binding + '\n')
            with Terminal(f'editrc{i}', HOME=os.getcwd(), EDITRC='.editrc') as terminal:
                for line in 'put a 1', 'put ab 1', 'del a\tb':
                    terminal.enter(line)
                self.assertEqual(stored(f'editrc{i}'), {b'ab': b'1'})
                terminal.press('coun\t', 'ter ')

    def test_backspace_removes_a_whole_character(self):
        with Terminal('erased') as terminal:  # The C library may not know the last two.
            for i, character in enumerate('é😀\U0001fa77\U0003fffd'):
                terminal.enter(f"put k{i} 'ok{character}\x7f'")
        self.assertEqual(stored('erased'), {b'k%d' % i: b'ok' for i in range(4)})

    def test_prompt_returns_after_a_stop(self):
        with Terminal('stopped') as terminal:
            terminal.press('put a', 'put a')
            os.kill(terminal.pid, signal.SIGSTOP)
            os.waitpid(terminal.pid, os.WUNTRACED)
            modes = termios.tcgetattr(terminal.screen)
            modes[3] |= termios.ECHO | termios.ICANON  # as the user's shell leaves it
            termios.tcsetattr(terminal.screen, termios.TCSANOW, modes)
            os.kill(terminal.pid, signal.SIGCONT)
            terminal.press('', 'bucket=stopped> put a')
            self.assertFalse(termios.tcgetattr(terminal.screen)[3] & termios.ECHO)
            terminal.enter(' 1')
        self.assertEqual(stored('stopped'), {b'a': b'1'})


unittest.main()
