// The hosts that the suites of one test file share, and the functions that run a page's code blocks on them.

import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { is, match, ok } from 'uvu/assert'
import { buildTools, hostTools, missingPackages } from '../../../scripts/install-packages.ts'
import { clusterTest, needsRoot } from '../../support/cluster-test.ts'
import { Host, home } from '../../support/deploy/host.ts'
import { type Block, readCases, readPage } from '../../support/deploy/page-blocks.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { sharedDebian, sharedNextPackage, sharedPackage } from './shared-builds.ts'

const missing = missingPackages([...buildTools, ...hostTools])

let lastSuite: string

/** Creates a suite. The hosts are switched off after the last one. */
export function hostSuite(name: string): ReturnType<typeof clusterTest> {
  const obstacle = missing.length === 0 ? needsRoot : `It needs these Debian packages: ${missing.join(', ')}`
  const test = clusterTest(`hosts: ${name}`, obstacle)
  lastSuite = name
  test.after(() => (name === lastSuite ? powerOffAll() : undefined))
  return test
}

export const deployPage = readPage('operate/deploy.md')
export const backupsPage = readPage('operate/backups.md')
export const clusterPage = readPage('operate/cluster.md')
export const incidentsPage = readPage('operate/incidents.md')
const cases = readCases()

/** The network of the hosts. */
export let cluster: CorosyncCluster

/** Hosts in the order of their nodes: node 1 has the index 0. */
export const hosts: Host[] = []
export const host = (id: number): Host => hosts[id - 1] as Host

/** Switches on a host with a fresh Debian, and copies the packages into root's home directory. */
export async function boot(id: number): Promise<void> {
  const [system, ...packages] = await Promise.all([sharedDebian(), sharedPackage(), sharedNextPackage()])
  const started = await Host.boot(cluster.node(id), system)
  for (const path of packages) started.write(join(home, basename(path)), readFileSync(path))
  hosts[id - 1] = started
}

async function powerOffAll(): Promise<void> {
  await Promise.all(hosts.splice(0).map((target) => target.powerOff()))
  await cluster?.close()
}

/** Replaces all hosts and their network with fresh ones. */
export async function bootFresh(ids: readonly number[]): Promise<void> {
  await powerOffAll()
  cluster = await CorosyncCluster.start({ nodes: 4, daemons: [] })
  await Promise.all(ids.map(boot))
}

/** Connects a host to the network 10.0.1.0/24, which the partitions of `cluster` do not affect. */
export async function addSecondAddress(id: number): Promise<void> {
  const others = [1, 2, 3, 4].filter((other) => other !== id)
  const neighbours = others.map(
    (other) => `ip neighbour add 10.0.1.${other} lladdr 02:00:00:00:00:0${other} dev eth0`,
  )
  const commands = [`ip address add 10.0.1.${id}/24 dev eth0`, ...neighbours]

  is((await cluster.node(id).exec('sh', ['-ec', commands.join('\n')], { cwd: '/' })).stderr, '')
}

/** Cuts a host off from 10.0.1.0/24, or reconnects it. Packets to a wrong MAC address are lost silently. */
export async function setSecondNetwork(id: number, state: 'up' | 'down'): Promise<void> {
  const setNeighbour = async (from: number, to: number): Promise<void> => {
    const mac = `02:00:00:00:0${state === 'up' ? 0 : 1}:0${to}`
    const args = ['neighbour', 'replace', `10.0.1.${to}`, 'lladdr', mac, 'dev', 'eth0']
    is((await cluster.node(from).exec('ip', args, { cwd: '/' })).stderr, '')
  }

  for (const other of [1, 2, 3, 4]) {
    if (other !== id) await Promise.all([setNeighbour(id, other), setNeighbour(other, id)])
  }
}

/** Installs pcs on these hosts, and lets host 1 manage them. */
export async function installPcs(ids: readonly number[]): Promise<void> {
  const install = `apt install --no-install-recommends pcs pacemaker pacemaker-cli-utils pacemaker-cli-utils
    echo hacluster:secret | chpasswd; pcs cluster destroy`
  await Promise.all(ids.map((id) => host(id).run(install)))

  const names = ids.map((id) => `${'abcd'[id - 1]} addr=10.0.0.${id}`).join(' ')
  await waitUntil(
    async () => (await host(1).exec(`pcs host auth ${names} -u hacluster -p secret`)).code === 0,
    'pcsd',
  )
}

/** Sets up a pcs cluster on two fresh hosts, without starting it. */
export async function bootPcsCluster(): Promise<void> {
  await bootFresh([1, 2])
  await installPcs([1, 2])
  await host(1).run('pcs cluster setup demo a addr=10.0.0.1 b addr=10.0.0.2')
}

/** Admits the service to a Corosync that has no sandbox, and starts it if Corosync is running. */
export const attachCommand = 'quorate cluster attach --allow-root-access'

/** Starts a group with the `votequorum` policy on two fresh hosts with pcs. Pacemaker does not fence. */
export async function startPcsPair(): Promise<void> {
  await bootPcsCluster()

  for (const target of hosts) {
    await target.run(
      `apt install ./quorate_0.3.0_amd64.deb; echo QUORATE_POLICY=votequorum >>/etc/default/quorate; ${attachCommand}`,
    )
  }

  await host(1).run(
    'pcs cluster enable --all; pcs cluster start --all --wait=300; pcs property set stonith-enabled=false',
  )
  await untilReady()
}

/** Follows section 1 of deploy.md on three fresh hosts. */
export async function installCluster(): Promise<void> {
  await bootFresh([1, 2, 3])
  await runPage(deployPage.slice(0, opening))
}

let installation: Promise<void> | undefined

/** Like `installCluster`, but only once, so that the suites that start with it can run together or alone. */
export function freshCluster(): Promise<void> {
  installation ??= installCluster()
  return installation
}

/**
 * Waits until all nodes are ready, and the group has no problem. Two hosts with the default policy always
 * have one.
 */
export const untilReady = (): Promise<void> =>
  waitUntil(
    async () =>
      /^All nodes are ready(\. \(|, but 1 problem needs attention\. \(.*Add a third host)/s.test(
        (await host(1).exec('quorate status')).stdout,
      ),
    'nodes that take work',
  )

/** Returns the statuses of a job's runs. */
export const listRuns = async (job: string): Promise<string[]> =>
  [...(await host(1).run(`quorate job history ${job} --json`)).matchAll(/"status":"(.*?)"/g)].map(
    ([, status]) => `${status}`,
  )

/** Starts a command as a job on one host, and waits until it runs. On other hosts, it exits immediately. */
export async function startJob(
  name: string,
  hostName: string,
  command: string,
  fields: object = {},
): Promise<void> {
  const line = `[ $(hostname) = ${hostName} ] || exit 0; ${command}`
  await putJob(name, { command: line, nodes: 'every', whenLost: 'fail', ...fields })
  await host(1).run(`quorate job run ${name}`)

  await waitUntil(
    async () => `${(await listRuns(name)).filter((status) => status !== 'succeeded')}` === 'running',
    'one run',
  )
}

// Functions that run the code blocks of a page.

/** Returns the blocks of a case, in order. The pages mark them with `case=NAME`. */
export function caseOf(name: string): readonly Block[] {
  const found = cases.filter((block) => block.case === name)
  ok(found.length > 0, `The pages have no case ${name}`)
  return found
}

export const runCase = (name: string): Promise<void> => runBlocks(caseOf(name))

/** Runs the blocks of a page that belong to no case. */
export const runPage = (page: readonly Block[]): Promise<void> =>
  runBlocks(page.filter((block) => block.case === undefined && !block['not-run']))

export async function runBlocks(blocks: readonly Block[]): Promise<void> {
  let previous: Block | undefined
  for (const block of blocks) {
    if (block.file !== undefined) for (const target of hosts) target.write(block.file, block.text)
    if (block.node !== undefined) await runCommands(block)
    if (block.output || block.like) await waitForOutput(previous, block)
    previous = block
  }
}

async function runCommands(block: Block): Promise<void> {
  if (block.node !== 'each') await Promise.all(selectHosts(block).map((target) => runOn(target, block)))
  else for (const target of selectHosts(block)) await runOn(target, block)
}

const selectHosts = ({ node }: Block): readonly Host[] =>
  node === 'all' || node === 'each' ? hosts : [host(Number(node))]

/** The last output of a block that has printed a join token. */
let invitation = ''

async function runOn(target: Host, { text, wait }: Block): Promise<void> {
  if (wait) return waitUntil(async () => (await target.exec(text)).code === 0, text)

  const printed = await target.run(pasteToken(text, invitation))
  if (printed.includes('quorate cluster join')) invitation = printed
}

/** Replaces a block's `cluster join` command with the printed one, which must name the same host. */
const pasteToken = (text: string, printed: string): string =>
  text.replace(/^(quorate cluster join .* --token )…$/m, (_, start: string) => {
    const command = readJoinCommand(printed)
    ok(command.startsWith(start), printed)
    return command
  })

export const readJoinCommand = (printed: string): string => /quorate cluster join .*/.exec(printed)?.[0] ?? ''

/** Returns a command with which one host can join. */
export const invite = async (id: number): Promise<string> =>
  readJoinCommand(await host(id).run('quorate cluster token create'))

/** Repeats the commands until their output is the expected one, because links take a moment to come up. */
async function waitForOutput(commands: Block | undefined, { text, like }: Block): Promise<void> {
  const normalize = (output: string): string => (like ? maskVariableParts(output) : output)
  let printed = ''
  const matchesPage = async (): Promise<boolean> => {
    printed = await host(Number(commands?.node)).run(commands?.text ?? '')
    return normalize(printed) === normalize(text)
  }

  await waitUntil(matchesPage, 'what the page shows').catch((error: Error) => {
    throw new Error(`${error.message}; ${commands?.text} prints ${printed}`)
  })
}

/** Replaces everything that varies between runs: hashes, numbers, column widths, and which node leads. */
const maskVariableParts = (output: string): string =>
  output
    .replaceAll(/[0-9a-f]{64}/g, '0')
    .replaceAll(/\d+\.\d+ ms|leader/g, (value) => (value === 'leader' ? 'voter' : '-'))
    .replaceAll(/\d+/g, '0')
    .replaceAll(/ +/g, ' ')

// Functions that read the state of a host.

export const greeting = (id: number): Promise<string> => host(id).run('quorate kv get app/greeting')

export const pidOf = async (id: number): Promise<string> =>
  (await host(id).run('systemctl show --property=MainPID --value quorate')).trim()

/** Returns `ok`, the error code of `/healthz`, or `unreachable`. */
export async function healthOf(id: number): Promise<string> {
  const { stdout } = await host(id).exec('curl -s http://127.0.0.1:8090/healthz')
  return stdout === '' ? 'unreachable' : (JSON.parse(stdout).error?.code ?? 'ok')
}

/** Waits until this node authenticates the client from section 2, which connects from host 1 over TLS. */
export const untilSecure = (id: number, credential = '--oauth2-bearer "$(cat app.token)"'): Promise<void> =>
  waitUntil(async () => {
    const { code } = await host(1).exec(
      `curl -f --cacert ca.pem ${credential} https://10.0.0.${id}:8090/queries/admin/identity`,
    )
    return code === 0
  }, `TLS at node ${id}`)

/** Index of the first block in section 2 of deploy.md, which opens the hosts to the network. */
export const opening = deployPage.findIndex(({ text }) => text === 'quorate tls enable\n')

/** Runs a command as a job. Returns the exit code and the combined output of `quorate job run`. */
export async function runJob(command: string, fields: object = {}): Promise<[number | null, string]> {
  await putJob('probe', { command, ...fields })
  const { code, stdout, stderr } = await host(1).exec('quorate job run probe --wait')
  return [code, stdout + stderr]
}

export async function putJob(name: string, spec: object): Promise<void> {
  host(1).write(`${home}/job.json`, JSON.stringify({ [name]: spec }))
  await host(1).run('quorate job apply --yes job.json')
}

/** Returns the number of processes on all hosts with this command line. */
export async function countProcesses(...words: string[]): Promise<number> {
  const search = `cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' ' ' | grep -o '${words.join('[ ]')} ' || true`
  const found = await Promise.all(hosts.map((target) => target.run(search)))
  return found.join('').split('\n').length - 1
}

/** Runs the commands that set up a host to replace a dead one. */
export async function replace(id: number): Promise<void> {
  await boot(id)
  const [onOld, onNew] = caseOf('add').map(({ text }) => text)
  await host(id).run(pasteToken(`${onNew}`, await host(1).run(`${onOld}`)))
}

export async function untilLeft(id: number): Promise<void> {
  await waitUntil(
    async () => (await host(id).exec('test ! -e /etc/corosync/corosync.conf')).code === 0,
    'an archive',
  )

  const listLeftovers =
    'ls -d 2>/dev/null /etc/corosync/* /var/lib/quorate{,.removed-*}/storage || true; systemctl is-active corosync quorate || true'
  match(
    await host(id).run(listLeftovers),
    /^\/etc\/corosync\/uidgid.d\n(\S+removed\S+\/storage\n)+inactive\ninactive\n$/,
  )
}
