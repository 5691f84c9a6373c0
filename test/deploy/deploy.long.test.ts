// Runs the commands of docs/deploy.md and docs/cluster.md, exactly as written, on hosts with Debian 12, its
// systemd, and the Debian package. Then it causes the problems that the pages describe.

import { readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Status } from '@quorate/client'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, not, ok, throws } from 'uvu/assert'
import { buildDeb } from '../../scripts/build-deb.ts'
import { buildTools, hostTools, missingPackages } from '../../scripts/install-packages.ts'
import { root } from '../../scripts/root.ts'
import { temporaryFolder } from '../../scripts/temporary-folder.ts'
import { run } from '../../scripts/tools.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { installDebian } from '../support/deploy/debian.ts'
import { Host, home } from '../support/deploy/host.ts'
import { type Block, readBlocks, readPage } from '../support/deploy/page-blocks.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const missing = missingPackages([...buildTools, ...hostTools])
const test = clusterTest(
  'docs/deploy.md',
  missing.length === 0 ? undefined : `It needs these Debian packages: ${missing.join(', ')}`,
)

const deployPage = readPage('deploy.md')
const clusterPage = readPage('cluster.md')
const cases = [...deployPage, ...clusterPage].filter((block) => block.case !== undefined)
const casesRun = new Set<string>()

const system = temporaryFolder('debian')
let packages: readonly string[]
let cluster: CorosyncCluster
/** Hosts in the order of their nodes: node 1 has the index 0. */
const hosts: Host[] = []
const host = (id: number): Host => hosts[id - 1] as Host

/** Switches on a host with a fresh Debian, and copies the packages into the home directory of root. */
async function boot(id: number): Promise<void> {
  const started = await Host.boot(cluster.node(id), system)
  for (const path of packages) started.write(join(home, basename(path)), readFileSync(path))
  hosts[id - 1] = started
}

// Functions that run the code blocks of a page.

/** Returns the blocks of a case, in order. The pages mark them with `case=NAME`. */
function caseOf(name: string): readonly Block[] {
  const found = cases.filter((block) => block.case === name)
  ok(found.length > 0, `The pages have no case ${name}`)
  casesRun.add(name)
  return found
}

const runCase = (name: string): Promise<void> => runBlocks(caseOf(name))

/** Runs the blocks of a page that belong to no case. */
const runPage = (page: readonly Block[]): Promise<void> =>
  runBlocks(page.filter((block) => block.case === undefined && !block['not-run']))

async function runBlocks(blocks: readonly Block[]): Promise<void> {
  let before: Block | undefined
  for (const block of blocks) {
    if (block.file !== undefined) for (const each of hosts) each.write(block.file, block.text)
    if (block.node !== undefined) await runCommands(block)
    if (block.output || block.like) await untilPrinted(before, block)
    before = block
  }
}

async function runCommands(block: Block): Promise<void> {
  if (block.node !== 'each') await Promise.all(hostsOf(block).map((each) => runOn(each, block)))
  else for (const each of hostsOf(block)) await runOn(each, block)
}

const hostsOf = ({ node }: Block): readonly Host[] =>
  node === 'all' || node === 'each' ? hosts : [host(Number(node))]

/** The last output of a block that has printed a join token. */
let invitation = ''

async function runOn(on: Host, { text, wait }: Block): Promise<void> {
  if (wait) return until(text, async () => (await on.exec(text)).code === 0)
  const printed = await on.run(pasteToken(text, invitation))
  if (printed.includes('quorate cluster join')) invitation = printed
}

/** Replaces the command `cluster join` of a block by the printed one, which must name the same host. */
const pasteToken = (text: string, printed: string): string =>
  text.replace(/^(quorate cluster join .* --token )…$/m, (_, start: string) => {
    const command = readJoinCommand(printed)
    ok(command.startsWith(start), printed)
    return command
  })

const readJoinCommand = (printed: string): string => /quorate cluster join .*/.exec(printed)?.[0] ?? ''

/** Returns a command with which one host can join. */
const invite = async (at: number): Promise<string> =>
  readJoinCommand(await host(at).run('quorate cluster token create'))

/** Repeats the commands until their output is the expected one, because links take a moment to come up. */
async function untilPrinted(commands: Block | undefined, { text, like }: Block): Promise<void> {
  const shape = (output: string): string => (like ? shapeOf(output) : output)
  let printed = ''
  const look = async (): Promise<boolean> => {
    printed = await host(Number(commands?.node)).run(commands?.text ?? '')
    return shape(printed) === shape(text)
  }
  await until('what the page shows', look).catch((error: Error) => {
    throw new Error(`${error.message}; ${commands?.text} prints ${printed}`)
  })
}

/** Replaces everything that is different at each run: hashes, numbers, the width of columns, and which node leads. */
const shapeOf = (output: string): string =>
  output
    .replaceAll(/[0-9a-f]{64}/g, '0')
    .replaceAll(/\d+\.\d+ ms|leader/g, (value) => (value === 'leader' ? 'voter' : '-'))
    .replaceAll(/\d+/g, '0')
    .replaceAll(/ +/g, ' ')

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + hangLimitMs
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`Not within ${hangLimitMs} ms: ${what}`)
    await sleep(200)
  }
}

// Functions that read the state of a host.

const greeting = (id: number): Promise<string> => host(id).run('quorate kv get app/greeting')

const pidOf = async (id: number): Promise<string> =>
  (await host(id).run('systemctl show --property=MainPID --value quorate')).trim()

/** Returns `ok`, the error code of `/healthz`, or `unreachable`. */
async function healthOf(id: number): Promise<string> {
  const { stdout } = await host(id).exec('curl -s http://127.0.0.1:8090/healthz')
  return stdout === '' ? 'unreachable' : (JSON.parse(stdout).error?.code ?? 'ok')
}

/** Waits until this node knows the client of section 2, which asks it from host 1 over TLS. */
const untilSecure = (id: number, credential = '--oauth2-bearer "$(cat app.token)"'): Promise<void> =>
  until(`TLS at node ${id}`, async () => {
    const { code } = await host(1).exec(
      `curl -f --cacert ca.pem ${credential} https://10.0.0.${id}:8090/identity`,
    )
    return code === 0
  })

test('a code block without a mark, or with an unknown mark, is refused', () => {
  throws(() => readBlocks('```sh\nls\n```\n'), /no test runs it/)
  throws(() => readBlocks('```sh nodes=1\nls\n```\n'), /no test runs it/)
})

/** Place of the first block of section 2. */
const opening = deployPage.findIndex(({ text }) => text === 'quorate tls enable\n')

test('deploy.md sets up three hosts', async () => {
  const [deb] = await Promise.all([buildDeb(temporaryFolder('package')), installDebian(system)])
  packages = [deb, await nextVersion(deb)]
  cluster = await CorosyncCluster.start({ nodes: 4, daemons: [] })
  await Promise.all([1, 2, 3].map(boot))
  await runPage(deployPage.slice(0, opening))
  is(await greeting(3), 'hello')
})

test('section 1 has, for each host, `apt install` and one more command', () => {
  const blocks = deployPage.slice(
    0,
    deployPage.findIndex(({ text }) => text === 'quorate status\n'),
  )
  for (const id of ['1', '2', '3']) {
    const own = blocks.filter(({ node, file }) => node === 'all' || node === id || file !== undefined)
    match(own.map(({ text }) => text).join(''), /^apt update\napt install \S+\nquorate cluster .*\n$/)
  }
})

test("the service can read neither Corosync's key nor a copy of it, and its log has none", async () => {
  const search = `key=$(base64 -w0 /etc/corosync/authkey | cut -c1-40)
    grep -rlF "$key" /var/lib/quorate /var/lib/quorate-join /var/cache/quorate /var/log || true`
  for (const each of hosts) is(await each.run(search), '')
  const asService = 'setpriv --reuid=quorate --regid=quorate --clear-groups'
  for (const attack of [
    'cat /etc/corosync/authkey',
    'cat /var/lib/quorate-join/secret',
    'touch /var/lib/quorate-join/a',
  ])
    match((await host(2).exec(`${asService} ${attack}`)).stderr, /Permission denied/)
})

test('`init` and `join` can be repeated, and then restart nothing', async () => {
  const readPids = (): Promise<string[]> =>
    Promise.all(hosts.map((each) => each.run('systemctl show --property=MainPID corosync quorate')))
  const before = await readPids()
  const command = readJoinCommand(await host(1).run('quorate cluster init'))
  for (const _ of [1, 2]) match(await host(2).run(command), /node 2, a voter/)
  match((await host(3).exec(command)).stderr, /Another host has used this join token/)
  equal(await readPids(), before)
})

test('without TLS, other hosts cannot connect, and a default job and `nobody` get nothing', async () => {
  await host(1).run('quorate tls disable')
  is((await host(2).exec('curl http://10.0.0.1:8090/healthz')).code, 7)
  await attackService('http://127.0.0.1:8090')
  match((await host(1).exec('quorate tls ca')).stderr, /no certificate authority/)
})

test('section 2 has at most five commands', () => {
  const page = readFileSync(join(root, 'docs/deploy.md'), 'utf8')
  const blocks = readBlocks(page.slice(page.indexOf('\n## 2.'), page.indexOf('\n## 3.')))
  const commands = blocks.flatMap(({ node, text }) => (node ? text.trim().split(/(?<!\\)\n/) : []))
  ok(commands.length > 0 && commands.length <= 5, commands.join('\n'))
})

test('deploy.md opens the hosts to the network, and upgrades them', async () => {
  await runPage(deployPage.slice(opening))
  is(await greeting(3), 'hello')
  match(await host(1).run('quorate members'), /^3 .* ready .* 0\.2\.0 /m)
})

/** Returns the path of the same package with the version 0.2.0. */
async function nextVersion(deb: string): Promise<string> {
  const folder = temporaryFolder('next')
  await run('dpkg-deb', ['--raw-extract', deb, folder])
  for (const file of ['DEBIAN/control', 'usr/lib/quorate/package.json']) {
    const path = join(folder, file)
    writeFileSync(path, readFileSync(path, 'utf8').replace('0.1.0', '0.2.0'))
  }
  const next = join(temporaryFolder('package'), 'quorate_0.2.0_amd64.deb')
  await run('dpkg-deb', ['-Znone', '--build', folder, next])
  return next
}

test('an upgrade lets a running job finish, and the time for that can be raised', async () => {
  await host(1).run('quorate job add slow --nodes every --when-lost fail -- sleep 15')
  await host(1).run('quorate job run slow')
  const runs = async (): Promise<string[]> =>
    (await host(1).run('quorate job history slow --json'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).status)
  await until('three runs', async () => `${await runs()}` === 'running,running,running')
  await Promise.all([
    host(3).run('apt install --reinstall ./quorate_0.2.0_amd64.deb'),
    runCase('drain-timeout'),
  ])
  await until('ended runs', async () => !(await runs()).includes('running'))
  equal(await runs(), ['succeeded', 'succeeded', 'succeeded'])
  match(await host(2).run('systemctl show quorate'), /^TimeoutStopUSec=10min 20s$/m)
  await until('nodes that take work', async () =>
    /^All nodes are ready\. \(/.test((await host(1).exec('quorate status')).stdout),
  )
  await host(1).run('quorate job rm slow')
})

test('the service runs without root', async () => {
  const status = await host(1).run(`cat /proc/${await pidOf(1)}/status`)
  match(status, /^Uid:\t(?!0)/m)
  match(status, /^CapBnd:\t0+$/m)
})

/** Runs a command as a job on each host. Returns the exit code of `quorate job run`, and all that it has printed. */
async function runJob(command: string, fields: object = {}): Promise<[number | null, string]> {
  await putJob('probe', { command, ...fields })
  const { code, stdout, stderr } = await host(1).exec('quorate job run probe --wait')
  return [code, stdout + stderr]
}

async function putJob(name: string, spec: object): Promise<void> {
  host(1).write(`${home}/job.json`, JSON.stringify({ [name]: spec }))
  await host(1).run('quorate job apply --yes job.json')
}

/** Returns the number of processes on all hosts with this command line. */
async function countProcesses(...words: string[]): Promise<number> {
  const search = `cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' ' ' | grep -o '${words.join('[ ]')} ' || true`
  const found = await Promise.all(hosts.map((each) => each.run(search)))
  return found.join('').split('\n').length - 1
}

const asNobody = 'setpriv --reuid=nobody --regid=nogroup --clear-groups'

const servicePid = '$(systemctl show --property=MainPID --value quorate)'

/** Commands that succeed for root, and do no harm then. */
const attacks = {
  'corosync-key': 'cat /etc/corosync/authkey',
  'read-storage': 'ls /var/lib/quorate',
  'write-storage': 'ln -s /etc /var/lib/quorate/link && rm /var/lib/quorate/link',
  'operator-socket': 'curl -f --unix-socket /run/quorate/operator http://o/status',
  'privileged-socket': `perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new("/run/quorate-privileged") or die'`,
  'editor-socket': `perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new("/run/quorate-nodelist") or die'`,
  invitations: 'ls /var/lib/quorate-join',
  'peer-token': 'cat /var/cache/quorate/peers.json',
  'list-of-users': 'touch /etc/quorate/job-users',
  'corosync-settings': '/usr/sbin/corosync-cmapctl -s attack.key u8 1',
  'corosync-group': '/usr/sbin/corosync-cpgtool',
  'signal-service': `kill -0 ${servicePid}`,
  'environment-of-service': `cat /proc/${servicePid}/environ`,
  'signal-parent': 'kill -0 $PPID',
}

test('a default job and `nobody` reach neither Corosync nor the keys, storage and sockets of the service', async () => {
  const script = Object.entries(attacks)
    .map(([name, command]) => `if (${command}) >/dev/null 2>&1; then echo ${name}; fi`)
    .join('\n')
  host(1).write('/usr/local/bin/attack', `${script}\nid -un`)
  is(await host(1).run('sh /usr/local/bin/attack; true'), `${Object.keys(attacks).join('\n')}\nroot\n`)
  await runAsAttackers(script)
})

/** Runs a script as `nobody` on host 1, and as a default job on all hosts. It must print no name of an attack. */
async function runAsAttackers(script: string): Promise<void> {
  host(1).write('/usr/local/bin/attack', `${script}\nid -un`)
  is(await host(1).run(`${asNobody} sh /usr/local/bin/attack; true`), 'nobody\n')
  const [code, output] = await runJob(`${script}\nid -un`, { nodes: 'every' })
  equal([code, output.match(/^[a-z-]+$/gm)], [0, ['quorate-job', 'quorate-job', 'quorate-job']], output)
}

/** Requests that the service must refuse for lack of a token. */
const requests = {
  'read-job': 'quorate job show victim',
  'list-jobs': 'curl -X POST $QUORATE_URL/queries/jobs/list',
  'replace-job': 'quorate job add victim --replace -- id',
  'delete-job': 'quorate job rm victim',
  'read-key': 'quorate kv get victim',
  'delete-key': 'quorate kv delete victim',
  'take-lock': 'quorate lock run victim -- true',
  log: 'curl $QUORATE_URL/log',
  backup: 'curl $QUORATE_URL/backup',
  'remove-host': 'quorate cluster remove 3',
  'create-token': 'quorate token create attacker --role operator',
  'link-to-page': 'quorate page',
  'enable-tls': 'quorate tls enable',
  'disable-tls': 'quorate tls disable',
  'create-certificate': 'quorate tls client attacker --role operator',
}

/** Opens 80 connections that each send 64 kB of requests and read nothing, and 200 that stay silent. */
const flood = `perl -MIO::Socket::INET -e '
  @all = map { IO::Socket::INET->new("127.0.0.1:8090") or die } 1..280;
  $_->send("GET /openapi.json HTTP/1.1\\r\\nhost: localhost\\r\\n\\r\\n" x 1400) for @all[0..79];
  system "curl -sf -o /dev/null http://127.0.0.1:8090/healthz" and die'`

/** Tries to read and change what root has made, and to exhaust the nodes. */
async function attackService(url: string): Promise<void> {
  await putJob('victim', { command: 'true', env: { PASSWORD: 'hunter2' } })
  await host(1).run('quorate kv put victim hunter2')
  const readAll = (): Promise<string[]> =>
    Promise.all([
      host(1).run('quorate job show victim --json; quorate kv get victim; quorate token ls --json'),
      ...[1, 2, 3].map(pidOf),
    ])
  const before = await readAll()
  const script = [
    `cd "$(mktemp -d)"; export QUORATE_URL=${url}`,
    'if quorate tls ca --url http://127.0.0.1:8090 >ca.pem 2>&1; then export QUORATE_CA=ca.pem CURL_CA_BUNDLE=ca.pem; fi',
    ...Object.entries(requests).map(
      ([name, command]) =>
        `${command} >answer 2>&1; grep -q 'needs an access token' answer || { echo ${name}; cat answer; }`,
    ),
    'curl -sf $QUORATE_URL/metrics >metrics && ! grep -q victim metrics || echo metrics',
    'rm -r "$PWD"; cd /',
  ]
  await runAsAttackers(script.join('\n'))
  await runAsAttackers(`${flood} || echo flood`)
  equal(await readAll(), before)
  await host(1).run('quorate job rm victim; quorate kv delete victim')
}

test('with TLS, a default job and `nobody` get nothing either', async () => {
  await attackService('https://10.0.0.2:8090')
  match(await host(1).run('curl -s http://10.0.0.2:8090/healthz'), /"tls-needed".*https:/)
})

test('a client checks the authority as `tls enable` says, and uses a certificate until it is revoked', async () => {
  const advice = (await host(1).run('quorate tls enable')).split('\n').filter((line) => line.startsWith('  '))
  is(await host(2).run(advice.join('\n')), 'ca.pem: OK\n')
  await host(1).run('quorate tls client shop --role reader')
  for (const id of [1, 2, 3]) await untilSecure(id, '--cert shop.crt --key shop.key')
  const ask =
    'quorate kv get app/greeting --url https://10.0.0.2:8090 --ca ca.pem --cert shop.crt --key shop.key'
  is(await host(1).run(ask), 'hello')
  await host(1).run('quorate token revoke shop')
  match((await host(1).exec(ask)).stderr, /revoked/)
  match(await host(1).run('quorate members'), /(^\d .* https:\/\/10\.0\.0\.\d:8090\n){3}/m)
  for (const each of hosts) not.match(await each.run('journalctl --unit=quorate'), /PRIVATE KEY/)
})

test('the privileged process refuses users that are not listed, even if the service asks for them', async () => {
  const ask = `perl -MIO::Socket::UNIX -e '
    $s = IO::Socket::UNIX->new("/run/quorate-privileged") or die;
    print $s pack "N/a*", pack "(N/a*)*", "start", 1, 9 x 18, $ARGV[0], "/", 1, "/usr/bin/id";
    sysread $s, $_, 999, length or die until /refused|ended/; print'`
  const askFor = (user: string) => host(1).run(`setpriv --reuid=quorate --clear-groups ${ask} ${user}`)
  match(await askFor('quorate-job'), /uid=\d+\(quorate-job\)/)
  for (const user of ['root', 'quorate']) match(await askFor(user), /does not permit/)
})

test('a job takes secrets only from files that its user may read', async () => {
  const key = '/etc/quorate/key.pem'
  for (const each of hosts) await each.run(`echo key | install -m 640 -g quorate /dev/stdin ${key}`)
  const request = { url: 'http://127.0.0.1:1', headerFiles: { key } }
  for (const fields of [{ envFiles: { KEY: key } }, { command: undefined, request }])
    match((await runJob('echo "$KEY"', fields))[1], /the user quorate-job may not read it/)
  for (const each of hosts)
    await each.run('echo hunter2 | install -m 640 -g quorate-job /dev/stdin /etc/secret')
  match((await runJob('echo "<$KEY>"', { envFiles: { KEY: '/etc/secret' } }))[1], /<hunter2>/)
})

test('a command gets the environment of cron, and none of the sandbox of the service', async () => {
  const [, output] = await runJob(`
    umask; ulimit -n; grep -E 'NoNewPrivs|SigIgn' /proc/self/status; grep -c ' /etc ' /proc/mounts; ls /proc/$$/fd`)
  match(output, /^0022\n1024\nSigIgn:\t0+\nNoNewPrivs:\t0\n0\n0\n1\n2\n$/m)
})

test('a run ends with all of its processes', async () => {
  const leave = 'for file in $(find /sys/fs/cgroup -name cgroup.procs); do echo $$ >$file; done 2>/dev/null'
  for (const command of [
    'timeout 1000 sleep 7001 & sleep 0.5',
    'env -i /usr/bin/timeout 1000 sleep 7001',
    `${leave}; env -i setsid sleep 7001 &`,
  ]) {
    match((await runJob(command, { lock: 'db', timeout: '3s' }))[1], /longer than its timeout/)
    await until('no process of the run', async () => (await countProcesses('sleep', '7001')) === 0)
  }
})

/** Starts a job whose command on each host has hidden itself as well as it can. */
async function startHiddenJob(): Promise<void> {
  const command = 'trap "" TERM; env -i setsid sleep $((7000 + 2)) & exec cat /dev/stdout >/dev/null'
  await putJob('hidden', { command, nodes: 'every', whenLost: 'fail' })
  await host(1).run('quorate job run hidden')
  await untilHidden(3)
}

const untilHidden = (count: number): Promise<void> =>
  until(`${count} hidden commands`, async () => (await countProcesses('sleep', '7002')) === count)

test('commands end with the service and with the privileged process, and none run while that is down', async () => {
  await startHiddenJob()
  // The hidden job reads its own output. This must not hold up others.
  is((await runJob('true', { nodes: 'every' }))[0], 0)
  await host(2).run(`kill -KILL ${await pidOf(2)}`)
  await untilHidden(2)
  await host(3).run(`systemctl stop quorate-privileged.socket
    kill -KILL $(systemctl show --property=MainPID --value 'quorate-privileged@*')`)
  await untilHidden(1)
  const untilHosts = (names: string): Promise<void> =>
    until(`commands on ${names}`, async () => {
      const [, output] = await runJob('hostname', { nodes: 'every' })
      return `${output.match(/^[abc]$/gm)?.sort()}` === names
    })
  await untilHosts('a,b')
  match(await host(3).run('journalctl --unit=quorate'), /runs no commands until/)
  await host(3).run('systemctl start quorate-privileged.socket')
  await untilHosts('a,b,c')
  await host(1).run('quorate job rm hidden; quorate job rm probe')
  await untilHidden(0)
})

test('other commands continue if the kernel kills one because memory is short', async () => {
  is(await host(1).run("systemctl show --property=OOMPolicy --value 'quorate-privileged@*'"), 'continue\n')
})

test('the nightly backup keeps the newest 14 files, and deletes nothing if it fails', async () => {
  const folder = '/var/backups/quorate'
  const names = async (): Promise<string[]> => (await host(3).run(`ls -A ${folder}`)).trim().split('\n')
  match(await host(3).run('systemctl list-timers'), /quorate-backup\.timer +quorate-backup\.service/)
  match(await host(3).run(`quorate replay ${folder}/*`), /app\/greeting/)
  await host(3).run(`cd ${folder}; rm *; touch 200001{01..20}T020000Z.backup`)
  const old = await names()
  await host(3).run('systemctl stop quorate')
  is((await host(3).exec('systemctl start quorate-backup')).code, 1)
  equal(await names(), old)
  await host(3).run('systemctl start quorate quorate-backup')
  const kept = await names()
  equal(kept.slice(0, -1), old.slice(-13))
  match(await host(3).run(`quorate replay ${folder}/${kept.at(-1)}`), /app\/greeting/)
})

test('a backup can be restored', async () => {
  await host(1).run('quorate kv delete app/greeting')
  await runCase('restore')
  is(await greeting(3), 'hello')
  await untilSecure(3)
})

test('after the authority is replaced, tokens still work, and the old authority does not', async () => {
  await host(1).run('cp ca.pem old.pem')
  await runCase('leak')
  for (const id of [1, 2, 3]) await untilSecure(id)
  is((await host(1).exec('curl --cacert old.pem https://10.0.0.2:8090/healthz')).code, 60)
})

test('cluster.md changes keys, ciphers and links of the running cluster', async () => {
  for (const node of cluster.nodes) await addSecondAddress(node.id)
  await runPage(clusterPage)
  is(await greeting(3), 'hello')
})

async function addSecondAddress(id: number): Promise<void> {
  const others = [1, 2, 3, 4].filter((other) => other !== id)
  const neighbours = others.map(
    (other) => `ip neighbour add 10.0.1.${other} lladdr 02:00:00:00:00:0${other} dev eth0`,
  )
  const commands = [`ip address add 10.0.1.${id}/24 dev eth0`, ...neighbours]
  is((await cluster.node(id).exec('sh', ['-ec', commands.join('\n')], { cwd: '/' })).stderr, '')
}

test('systemd restarts a service that hangs, which then catches up', async () => {
  const before = await pidOf(2)
  await host(2).run(`kill -STOP ${before}`)
  await until('another process', async () => !['0', before].includes(await pidOf(2)))
  await host(2).run('systemctl start quorate')
  is(await greeting(2), 'hello')
})

test('a service whose corosync is down keeps trying, and joins when corosync is back', async () => {
  await host(2).run('systemctl stop quorate corosync; systemctl mask --runtime corosync')
  is((await host(2).exec('systemctl start quorate')).code, 1)
  // systemd gives up after 5 starts by default.
  await until('more starts', async () =>
    /NRestarts=([6-9]|..)/.test(await host(2).run('systemctl show --property=NRestarts quorate')),
  )
  await host(2).run('systemctl unmask --runtime corosync; systemctl start corosync')
  await until('a running service', async () => (await host(2).exec('systemctl is-active quorate')).code === 0)
  is(await greeting(2), 'hello')
})

test('/healthz fails with `no-answer` until corosync has excluded a dead host, and commands wait', async () => {
  await host(3).powerOff()
  const put = host(2).exec('quorate kv put app/meanwhile 1')
  const seen: string[] = []
  await until('host 1 is healthy without host 3', async () => {
    seen.push(await healthOf(1))
    return seen.length > 1 && seen.at(-1) === 'ok'
  })
  // On a busy host, corosync may have excluded host 3 before the first check.
  if (seen[0] !== 'ok') is(seen[0], 'no-answer')
  is((await put).code, 0, (await put).stderr)
})

test('a host that replaces the dead one receives the data, and answers other hosts', async () => {
  await replace(3)
  is(await greeting(3), 'hello')
  await untilSecure(3)
})

/** Runs the commands that set up a host in the place of a dead one. */
async function replace(id: number): Promise<void> {
  await boot(id)
  const [onOld, onNew] = caseOf('replace').map(({ text }) => text)
  await host(id).run(pasteToken(`${onNew}`, await host(1).run(`${onOld}`)))
}

test('a node that restarts without a majority offers TLS again', async () => {
  await Promise.all([host(2).powerOff(), host(3).powerOff()])
  const before = await pidOf(1)
  await host(1).run(`kill -KILL ${before}`)
  await until('another process', async () => !['0', before].includes(await pidOf(1)))
  await untilSecure(1)
})

test('after two hosts are lost for good, the operator forces the third one to continue', async () => {
  await until('host 1 reports that it has no quorum', async () => (await healthOf(1)) === 'no-quorum')
  await runCase('force')
  await until('healthy', async () => (await healthOf(1)) === 'ok')
  is(await greeting(1), 'hello')
})

test("only the service's user and root can force the group", async () => {
  const { code } = await host(1).exec(
    'setpriv --reuid=daemon --clear-groups curl -s --unix-socket /run/quorate/operator http://o/force -d "{}"',
  )
  is(code, 7)
})

test('hosts that replace the lost ones become voters', async () => {
  await Promise.all([2, 3].map(replace))
  await until('three voters', async () => (await roles()) === 'voter voter voter')
  await until('the data', async () => (await host(3).exec('quorate kv get app/greeting')).stdout === 'hello')
})

/** Returns the roles of all nodes, in order. */
async function roles(): Promise<string> {
  const { stdout } = await host(1).exec('quorate members --json')
  return JSON.parse(stdout || '{"nodes":[]}')
    .nodes.map(({ role }: { role: string }) => role)
    .join(' ')
}

/** Returns the voters, and the node list of each node that runs: `1,2: 1,2,3 1,2,3`. */
async function readLists(at: number = 1): Promise<string> {
  const { stdout } = await host(at).exec('quorate members --json')
  if (stdout === '') return ''
  const { voters, nodes }: Status = JSON.parse(stdout)
  const lists = nodes.filter(({ state }) => state === 'ready').map(({ nodeList }) => `${nodeList}`)
  return `${voters.nodeids}: ${lists.join(' ')}`
}

/** Waits until these nodes vote, and `count` nodes run with this node list. */
async function untilLists(
  voters: string,
  count: number,
  listed: string = voters,
  at: number = 1,
): Promise<void> {
  const expected = `${voters}: ${Array(count).fill(listed).join(' ')}`
  await until(expected, async () => (await readLists(at)) === expected)
}

test('an additional host finds its address in both networks, and becomes a voter', async () => {
  await boot(4)
  await runCase('add')
  is(await greeting(4), 'hello')
  await untilLists('1,2,3,4', 4)
  match(await host(2).run('cat /etc/corosync/corosync.conf'), /aes128.*ring1_addr: 10\.0\.1\.4/s)
})

test('a removed host stops, and keeps nothing but an archive. A node that was removed by command stays a standby', async () => {
  await runCase('standby')
  await runCase('remove')
  await untilLists('1,2', 3, '1,2,3')
  await untilLeft(4)
  await host(1).run('quorate members add c')
})

async function untilLeft(id: number): Promise<void> {
  await until('an archive', async () => (await host(id).exec('test ! -e /var/lib/quorate')).code === 0)
  const left =
    'ls -d /etc/corosync/* /var/lib/quorate.removed-*/storage; systemctl is-active corosync quorate || true'
  match(await host(id).run(left), /^\/etc\/corosync\/uidgid.d\n(\S+\/storage\n)+inactive\ninactive\n$/)
}

test('a voter that was off during two changes fetches the node list before its Corosync starts', async () => {
  await host(3).run('systemctl stop quorate corosync')
  await host(4).run(await invite(2))
  await untilLists('1,2,3,5', 3)
  await host(1).run('quorate cluster remove b')
  await untilLists('1,3,5', 2)
  await host(3).run('systemctl start corosync')
  is(await host(3).run("corosync-cmapctl nodelist.node | sed -n 's/.*nodeid.* //p' | xargs"), '1 3 5\n')
  await host(3).run('systemctl start quorate')
  await untilLists('1,3,5', 3)
})

test('a host that was removed while it was off leaves at its next start', async () => {
  await host(4).run('systemctl stop quorate corosync')
  await host(1).run('quorate cluster remove d')
  await host(4).run('systemctl start --no-block corosync quorate')
  await untilLeft(4)
})

test('two hosts join at the same time, through different hosts', async () => {
  await untilLeft(2)
  const commands = await Promise.all([invite(1), invite(3)])
  await Promise.all([2, 4].map((id, place) => host(id).run(`${commands[place]}`)))
  await untilLists('1,3,6,7', 4)
})

test('a host that was cut off during a change fetches the node list, and a host can remove itself', async () => {
  await cluster.partition([[1, 2, 4], [3]])
  match(await host(4).run('quorate cluster remove d'), /is removed/)
  await untilLeft(4)
  await host(4).run(await invite(1))
  await cluster.heal()
  await until('host 3 with the new node', async () => /^(1,3,\d,8):( \1){4}$/.test(await readLists(3)))
  await host(1).run('quorate cluster remove d')
})

test('a host that was removed while it was off can join again at once', async () => {
  await untilLeft(4)
  await host(4).run(await invite(1))
  await host(4).run('systemctl stop quorate corosync')
  await host(1).run('quorate cluster remove d')
  match(await host(4).run(await invite(1)), /node 10, a /)
  await host(1).run('quorate cluster remove d')
})

test('`init` and `join` refuse a host with another configuration, other data, or another cluster', async () => {
  await untilLeft(4)
  const command = await invite(1)
  for (const [path, refusal] of [
    ['/etc/corosync/corosync.conf', /was not written by/],
    ['/etc/corosync/authkey', /key of another cluster/],
    ['/var/lib/quorate/storage', /data of another group/],
  ] as const) {
    host(4).write(path, 'mine')
    for (const each of [command, 'quorate cluster init']) match((await host(4).exec(each)).stderr, refusal)
    is(await host(4).run(`cat ${path}; rm ${path}`), 'mine')
  }
  match((await host(4).exec('quorate cluster init')).stderr, /--address.*10\.0\.0\.4, 10\.0\.1\.4/)
  await host(4).run('quorate cluster init --address 10.0.0.4 --patient')
  match(await host(4).run('corosync-cmapctl -g runtime.config.totem.token'), /= 5000$/m)
  match((await host(4).exec(command)).stderr, /part of another cluster/)
  match(await host(4).run('quorate cluster remove d'), /the last one/)
  await untilLeft(4)
})

test('removing the package keeps the data, and purging it leaves nothing', async () => {
  await host(3).run('apt remove quorate')
  match(await host(3).run('ls /var/lib/quorate'), /^storage$/m)
  await host(3).run('apt purge quorate')
  const left = 'find / -xdev -name "*quorate*" -not -path "$HOME/*"'
  is(await host(3).run(left), '')
})

test('a host with a running cluster needs nothing but the package', async () => {
  await host(3).run('systemctl restart corosync')
  await host(3).run('apt install ./quorate_0.2.0_amd64.deb')
  is(await host(3).run('systemctl is-active quorate'), 'active\n')
})

test('deploy.md lets jobs run as other users, also on a host that replaces a dead one', async () => {
  await runCase('jobs')
  await host(3).powerOff()
  await replace(3)
  const runsAsBackup = async (): Promise<boolean> =>
    /^c backup$/m.test((await runJob('echo $(hostname) $(id -un)', { user: 'backup', nodes: 'every' }))[1])
  await until('a command of backup on the new host', runsAsBackup)
})

test('the cluster is closed', async () => {
  await cluster.close()
})

for (const [name, nodes, flags] of [
  ['two_node', 2, /2Node.*WaitForAll/],
  ['last_man_standing', 4, /WaitForAll.*LastManStanding/],
] as const)
  test(`corosync accepts the quorum settings for ${name}`, async () => {
    const [block] = caseOf(name)
    await using small = await CorosyncCluster.start({ nodes, daemons: [] })
    for (const path of small.nodes.map((node) => node.path('/etc/corosync/corosync.conf')))
      writeFileSync(path, readFileSync(path, 'utf8').replace(/^quorum \{[^}]*\}/m, block?.text ?? ''))
    await Promise.all(small.nodes.map(({ daemon }) => daemon.start()))
    await small.waitForQuorate()
    match((await small.node(1).exec('corosync-quorumtool', ['-s'])).stdout, flags)
  })

test('every case of the pages was run', () => {
  equal([...casesRun].sort(), [...new Set(cases.flatMap((block) => block.case ?? []))].sort())
})

test.run()
