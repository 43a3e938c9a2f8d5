# SPDX-License-Identifier: Apache-2.0
"""Plays the Compose file and the Kubernetes manifests without a container engine.

Commands, environment, users, mounts and probes come from the shipped files. Each container runs
as process 1 on a read-only root, in its own network, mount and process namespaces. A shared hosts
file stands in for DNS. containers_test.sh provides the outer namespaces and the root directory.
"""
import http.client
import json
import os
import re
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
from pathlib import Path

import yaml

FILES = Path('deploy/container')
ROOT = Path(sys.argv[1])
TMP = Path(os.environ['TMPDIR'])
VOLUMES = TMP / 'volumes'
HOSTS = TMP / 'hosts'
PATIENCE_S = 90
ANONYMOUS = 'env -u QUORATE_SECRETS QUORATE_TLS_CA=/etc/quorate/ca.crt'


def shell(script):
    subprocess.run(['sh', '-ec', script], check=True)


def until(what, holds):
    end = time.monotonic() + PATIENCE_S
    while not holds():
        assert time.monotonic() < end, f'gave up waiting until {what}'
        time.sleep(0.1)


class Image:
    """What the last stage of the Containerfile declares."""
    text = (FILES / 'Containerfile').read_text().split('\nFROM ')[-1]
    env = dict(re.findall(r'^ENV (\w+)=(.*)', text, re.M), PATH='/usr/local/bin:/usr/bin:/bin')
    user = re.search(r'^USER (.*)', text, re.M)[1]
    entrypoint = json.loads(re.search(r'^ENTRYPOINT (.*)', text, re.M)[1])


class Host:
    """A network namespace on the bridge, with an address that was never used before."""
    count = 1
    names = {}

    def __init__(self):
        Host.count += 1
        self.space, self.ip = f'c{Host.count}', f'10.77.0.{Host.count}'
        shell(f'''ip netns add {self.space}
            ip link add {self.space} type veth peer name eth0 netns {self.space}
            ip link set {self.space} master bridge0 up
            ip -n {self.space} address add {self.ip}/24 dev eth0
            ip -n {self.space} link set eth0 up
            ip -n {self.space} link set lo up''')

    def publish(self, name):
        Host.names[name] = self.ip
        with HOSTS.open('r+') as file:  # in place and never shorter: containers are reading it
            file.write(''.join(f'{ip:15} {name}\n' for name, ip in Host.names.items()))

    def remove(self):
        shell(f'ip link delete {self.space}; ip netns delete {self.space}')


class Container:
    def __init__(self, name, host, *, env, mounts, user=Image.user, command=Image.entrypoint):
        self.host, self.user, self.log = host, user, TMP / f'{name}.log'
        self.env = ['/usr/bin/env', '-i'] + [f'{k}={v}' for k, v in (Image.env | env).items()]
        self.log_start = self.log.stat().st_size if self.log.exists() else 0
        script = [f'mount -t proc proc {ROOT}/proc']
        for source, target, mode in mounts + [(HOSTS, '/etc/hosts', 'ro')]:
            script += [f'mount --bind -o {mode} {source} {ROOT}{target}']
        script += [f'exec chroot --userspec={user} {ROOT} {shlex.join(self.env + command)}']
        with self.log.open('a') as log:
            self.process = subprocess.Popen(
                ['nsenter', f'--net=/run/netns/{host.space}', 'unshare', '--mount', '--pid',
                 '--fork', '--kill-child', 'sh', '-ec', '\n'.join(script)], stdout=log, stderr=log)

    def pid(self):
        return int(subprocess.check_output(['pgrep', '-P', str(self.process.pid)]))

    def stop(self, number=signal.SIGTERM):
        os.kill(self.pid(), number)
        code = self.process.wait(PATIENCE_S)
        assert code == 0 or number == signal.SIGKILL, f'{self.log.name}: exit code {code}'

    def has_logged(self, text):
        assert self.process.poll() is None, f'{self.log.name}: the container has exited'
        return text.encode() in self.log.read_bytes()[self.log_start:]

    def exec(self, command):
        uid, gid = self.user.split(':')
        return subprocess.run(
            ['nsenter', '-t', str(self.pid()), '--mount', '--net', '--pid', '--root', '--wd',
             '-S', uid, '-G', gid, *self.env, 'sh', '-c', command],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S)

    def expect(self, command, code=0, text=''):
        done = self.exec(f'{command} --timeout 30s')
        assert done.returncode == code and text in done.stdout, done

    def eventually(self, command):
        self.has_logged('')
        until(f'{command} succeeds', lambda: self.exec(command).returncode == 0)


def volume(name, uid, gid, mode):
    path = VOLUMES / name
    if not path.exists():
        path.mkdir()
        os.chown(path, uid, gid)
        path.chmod(mode)
    return path


def check_secured(node):
    node.eventually('quorate cluster status')
    node.expect('quorate access check')
    node.expect(f'{ANONYMOUS} quorate get greeting', 7, 'authentication required')
    node.expect('quorate put greeting hello --w quorum')
    assert not node.has_logged('readable by other users')
    with ssl._create_unverified_context().wrap_socket(
            socket.create_connection((node.host.ip, 6379), PATIENCE_S)) as redis:
        redis.sendall(b'GET greeting\r\n')
        assert redis.recv(100).startswith(b'-NOAUTH')


# ---- Compose ------------------------------------------------------------------------------------

def compose_start(name, service, **more):
    mounts = []
    for source, target, *mode in (text.split(':') for text in service['volumes']):
        owner = map(int, Image.user.split(':'))
        mounts.append((volume(source, *owner, 0o700), target, (mode or ['rw'])[0]))
    env = {key: re.sub(r'\$\{\w+:-\}', '', value)
           for key, value in service.get('environment', {}).items()}
    assert service['read_only']
    host = Host()
    host.publish(name)
    return Container(name, host, env=env | more, mounts=mounts,
                     command=service.get('entrypoint', Image.entrypoint))


def play_compose():
    services = yaml.safe_load((FILES / 'compose.yaml').read_text())['services']
    secrets = services.pop('secrets')
    assert (FILES / secrets['build']['context'] / secrets['build']['dockerfile']).is_file()
    made = []
    for _ in range(2):
        assert compose_start('secrets', secrets).process.wait(PATIENCE_S) == 0
        made.append({file.name: file.read_bytes() for file in (VOLUMES / 'secrets').iterdir()})
    assert made[0] == made[1], 'the second run changed the secrets'

    # The one addition to the file: the old address of a dead node never expires. A node can then
    # return at a new address only by being recognised.
    more = {'QUORATE_NODE_GOSSIP_TIMING': 'reclaim=0,gossip-dead=1h'}
    nodes = {name: compose_start(name, service, **more) for name, service in services.items()}
    for name, node in nodes.items():
        until(f'{name} listens', lambda: node.has_logged('clients at'))
        node.eventually(shlex.join(services[name]['healthcheck']['test'][1:]))
    check_secured(nodes['n1'])

    nodes['n3'].stop(signal.SIGKILL)
    nodes['n3'].host.remove()
    killed = time.monotonic()
    nodes['n3'] = compose_start('n3', services['n3'], **more)
    until('n3 listens', lambda: nodes['n3'].has_logged('clients at'))
    nodes['n3'].eventually('quorate cluster status && quorate get greeting --r all')
    print(f'note: healthy {time.monotonic() - killed:.1f} s after a kill and a change of address')
    for node in nodes.values():
        node.stop()
    shell(f'rm -r {VOLUMES}/*')


# ---- Kubernetes ---------------------------------------------------------------------------------

class StatefulSet:
    namespace = 'shop'

    def __init__(self):
        self.objects = {
            (item['kind'], item['metadata']['name']): item
            for file in FILES.glob('kubernetes*.yaml')
            for item in yaml.safe_load_all(file.read_text())}
        self.spec = self.objects['StatefulSet', 'quorate']['spec']
        self.pod = self.spec['template']['spec']
        self.container, = self.pod['containers']
        self.service = self.objects['Service', self.spec['serviceName']]['spec']
        self.domain = f'{self.spec["serviceName"]}.{self.namespace}.svc'
        self.pods = {}

    def create_secret(self):
        secret, = self.pod['volumes']
        path = volume('secret', 0, self.pod['securityContext']['fsGroup'], 0o755)
        subprocess.run(['quorate', 'secrets', '--shared', TMP / 'ca', path, f'*.{self.domain}'],
                       check=True, stdout=subprocess.DEVNULL)
        for file in path.iterdir():
            os.chown(file, 0, path.stat().st_gid)
            file.chmod(secret['secret']['defaultMode'])

    def environment(self, fields):
        env = {}
        for source in (item['configMapRef'] for item in self.container['envFrom']):
            found = self.objects.get(('ConfigMap', source['name']))
            assert found or source['optional']
            env |= found['data'] if found else {}
        for item in self.container['env']:
            if 'value' in item:
                env[item['name']] = re.sub(r'\$\((\w+)\)', lambda use: env[use[1]], item['value'])
            else:
                env[item['name']] = fields[item['valueFrom']['fieldRef']['fieldPath']]
        return env

    def start(self, index, host=None, replace=''):
        name, host, context = f'quorate-{index}', host or Host(), self.pod['securityContext']
        env = self.environment({
            'metadata.name': name, 'metadata.namespace': self.namespace, 'status.podIP': host.ip,
            "metadata.labels['topology.kubernetes.io/zone']": f'zone-{index % 3}',
            "metadata.annotations['quorate/replace']": replace})
        sources = {'data': volume(f'data-{name}', 0, context['fsGroup'], 0o2770),
                   'secrets': VOLUMES / 'secret'}
        mounts = [(sources[item['name']], item['mountPath'], 'ro' if item.get('readOnly') else 'rw')
                  for item in self.container['volumeMounts']]
        assert self.container['securityContext']['readOnlyRootFilesystem']
        self.pods[index] = Container(name, host, env=env, mounts=mounts,
                                     user=f'{context["runAsUser"]}:{context["runAsGroup"]}')

    def publish(self, index):
        assert self.service['clusterIP'] == 'None'
        if not self.service.get('publishNotReadyAddresses'):
            self.wait(index, 'readinessProbe')
        self.pods[index].host.publish(f'quorate-{index}.{self.domain}')

    def delete(self, index):
        self.pods[index].stop()
        self.pods.pop(index).host.remove()

    def probe(self, index, kind):
        get = self.container[kind]['httpGet']
        port, = (p['containerPort'] for p in self.container['ports'] if p['name'] == get['port'])
        assert get['scheme'] == 'HTTPS'
        self.pods[index].has_logged('')
        connection = http.client.HTTPSConnection(  # the kubelet verifies no certificate either
            self.pods[index].host.ip, port, timeout=10, context=ssl._create_unverified_context())
        try:
            connection.request('GET', get['path'])
            return connection.getresponse().status
        except OSError:
            return None
        finally:
            connection.close()

    def wait(self, index, kind, status=200):
        until(f'the {kind} of pod {index} gets {status}', lambda: self.probe(index, kind) == status)


def bootstrap(cluster):
    assert cluster.spec['podManagementPolicy'] == 'Parallel' and cluster.spec['replicas'] == 3
    cluster.create_secret()
    for index in range(3):
        cluster.start(index)
    for index in range(3):
        until('the pod waits for its own name', lambda: cluster.pods[index].has_logged('retrying'))
    for index in range(2):
        cluster.publish(index)
    for index in range(2):  # without the third founder: alive, not ready, and already closed
        cluster.wait(index, 'startupProbe')
        cluster.wait(index, 'livenessProbe')
        cluster.wait(index, 'readinessProbe', 503)
    cluster.pods[0].expect(f'{ANONYMOUS} quorate cluster init --nodes 2 --replicas 2',
                           7, 'authentication required')
    cluster.publish(2)
    for index in range(3):
        cluster.wait(index, 'readinessProbe')
    check_secured(cluster.pods[0])


def restart_in_turn(cluster):
    def login(password):
        return f'{ANONYMOUS} QUORATE_USER=admin QUORATE_PASSWORD={password} quorate '

    first = (TMP / 'ca/admin.login').read_text().strip().split(':')[1]
    cluster.pods[0].expect('echo second-password | ' + login(first) + 'user password admin')
    assert cluster.spec['updateStrategy'] == {'type': 'OnDelete'}
    for index in (2, 1, 0):
        cluster.pods[index].expect(f'quorate cluster can-stop quorate-{index} --wait 1m')
        cluster.delete(index)
        cluster.pods[(index + 1) % 3].eventually(f'quorate put restart-{index} done')
        cluster.start(index)
        cluster.publish(index)
        cluster.wait(index, 'readinessProbe')
        cluster.pods[index].eventually('quorate cluster status')
    cluster.pods[0].expect(login('second-password') + 'get greeting', 0, 'hello')


def replace_volume(cluster):
    cluster.delete(0)
    shutil.rmtree(VOLUMES / 'data-quorate-0')
    cluster.start(0)
    cluster.publish(0)
    pod = cluster.pods[0]
    until('the empty founder asks for --replace', lambda: pod.has_logged('--replace quorate-0'))
    cluster.wait(0, 'readinessProbe', 503)
    pod.exec('kill 1')
    assert pod.process.wait(PATIENCE_S) == 0
    cluster.start(0, pod.host, replace='quorate-0')
    cluster.wait(0, 'readinessProbe')
    cluster.pods[0].eventually('quorate cluster status')
    cluster.pods[0].expect('quorate get greeting --r all', 0, 'hello')


def scale(cluster):
    del cluster.objects['ConfigMap', 'quorate-bootstrap']
    cluster.start(3)
    cluster.publish(3)
    until('the new pod has the topology', lambda: cluster.pods[3].has_logged('topology: epoch'))
    cluster.wait(3, 'readinessProbe', 503)
    cluster.pods[0].eventually('quorate cluster plan join quorate-3')
    cluster.pods[0].expect('quorate cluster plan commit --wait')
    cluster.wait(3, 'readinessProbe')
    cluster.pods[3].expect('quorate verify --wait 1m')
    cluster.pods[0].expect('quorate cluster plan leave quorate-3')
    cluster.pods[0].expect('quorate cluster plan commit --wait')
    cluster.delete(3)
    cluster.pods[0].eventually('quorate cluster status')
    cluster.pods[0].expect('quorate get greeting --r all', 0, 'hello')


def main():
    HOSTS.touch()
    HOSTS.chmod(0o644)
    shell('''ip link set lo up
        ip link add bridge0 address 02:00:00:00:00:01 up type bridge
        ip address add 10.77.0.1/24 dev bridge0''')
    play_compose()
    cluster = StatefulSet()
    for step in (bootstrap, restart_in_turn, replace_volume, scale):
        print(step.__name__, flush=True)
        step(cluster)


main()
