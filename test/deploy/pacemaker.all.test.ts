// Two hosts with Debian's Pacemaker, Corosync's default timeouts, and our two agents
// (docs/operate/two-hosts.md). The fence agent asks this process to switch a host off, so the test decides
// when a fencing succeeds.

import { type ChildProcess, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { dirname, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ClusterNode, CorosyncCluster, type Output } from '@quorate/testkit'
import { is, match, not } from 'uvu/assert'
import { clusterTest, needsRoot } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const pacemakerd = '/usr/sbin/pacemakerd'
const test = clusterTest(
  'Pacemaker',
  existsSync(pacemakerd) ? needsRoot : 'Install it with: apt install pacemaker pacemaker-cli-utils',
)

const folder = temporaryFolder('pacemaker')
const file = (name: string): string => join(folder, name)

/** The hosts get their own copies of these folders. */
const ownFolders = ['/var/lib/pacemaker', '/var/log/pacemaker', '/usr/sbin', '/usr/lib/ocf', '/usr/local/bin']

const fenceAgent = `#!/bin/sh
while IFS== read -r name value; do [ "$name" = action ] && action=$value; done
case $action in
metadata) echo '<resource-agent name="fence_test"><parameters/><actions><action name="off"/><action name="reboot"/><action name="monitor"/></actions></resource-agent>' ;;
off | reboot) touch ${file('fencing')}.$(hostname); until [ -e ${file('off')} ]; do sleep 0.2; done ;;
esac`

const configuration = `<configuration>
  <crm_config><cluster_property_set id="options">
    <nvpair id="timeout" name="stonith-timeout" value="600s"/>
  </cluster_property_set></crm_config>
  <nodes/>
  <resources>
    <primitive id="fence" class="stonith" type="fence_test"><instance_attributes id="fence-options">
      <nvpair id="hosts" name="pcmk_host_list" value="node1 node2"/>
    </instance_attributes></primitive>
    <primitive id="primary.tag" class="ocf" provider="quorate" type="JobTag"><instance_attributes id="tag-options">
      <nvpair id="tag" name="tag" value="primary"/>
    </instance_attributes></primitive>
  </resources>
  <constraints><rsc_location id="prefer" rsc="primary.tag" node="node2" score="100"/></constraints>
  <alerts><alert id="quorate" path="/usr/local/bin/alert_fenced"/></alerts>
</configuration>`

class Host {
  readonly node: ClusterNode
  #processes: ChildProcess[] = []

  constructor(node: ClusterNode) {
    this.node = node
  }

  async install(): Promise<void> {
    for (const [index, path] of ownFolders.entries()) {
      const upper = file(`${this.node.id}/upper${index}`)
      const work = file(`${this.node.id}/work${index}`)
      for (const directory of [upper, work]) mkdirSync(directory, { recursive: true })
      execFileSync('chown', ['--reference', path, upper])

      await this.run(
        'mount',
        '-t',
        'overlay',
        '-o',
        `lowerdir=${path},upperdir=${upper},workdir=${work}`,
        'overlay',
        path,
      )
    }

    this.#write('/usr/sbin/fence_test', fenceAgent)
    this.#write('/usr/local/bin/alert_fenced', readFileSync('debian/pacemaker/alert_fenced', 'utf8'))
    this.#write('/usr/lib/ocf/resource.d/quorate/JobTag', readFileSync('debian/pacemaker/JobTag', 'utf8'))
  }

  start(): void {
    const serve = [
      'serve',
      '--policy',
      'votequorum',
      '--job-kinds',
      'command',
      '--storage',
      file(`${this.node.id}/storage`),
    ]
    this.#processes = [
      this.node.spawn(process.execPath, [...quorate, ...serve], { stdio: 'ignore' }),
      this.node.spawn(pacemakerd, [], { stdio: 'ignore' }),
    ]
  }

  /** Kills all processes on the host. */
  async switchOff(): Promise<void> {
    const pacemaker = this.#processes[1]?.pid as number
    const daemons = readFileSync(`/proc/${pacemaker}/task/${pacemaker}/children`, 'utf8')
      .split(' ')
      .filter(Boolean)

    for (const child of this.#processes) child.kill('SIGKILL')
    for (const pid of daemons) process.kill(Number(pid), 'SIGKILL')
    await this.node.daemon.kill('SIGKILL')
  }

  async run(command: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.node.exec(command, args, { timeoutMs: hangLimitMs })
    is(code, 0, `${command}: ${stdout}${stderr}`)
    return stdout
  }

  quorate(...args: string[]): Promise<string> {
    return this.run(process.execPath, ...quorate, ...args)
  }

  tryQuorate(...args: string[]): Promise<Output> {
    return this.node.exec(process.execPath, [...quorate, ...args], { timeoutMs: hangLimitMs })
  }

  /** Sends a request as root. Returns its status and body. */
  async request(method: string, path: string, body?: string): Promise<string> {
    const data = body === undefined ? [] : ['--data', body]
    const curl = ['--silent', '--unix-socket', '/run/quorate/operator', '--write-out', ' %{http_code}']
    return (await this.node.exec('curl', [...curl, '-X', method, ...data, `http://localhost${path}`])).stdout
  }

  #write(path: string, text: string): void {
    mkdirSync(dirname(this.node.path(path)), { recursive: true })
    writeFileSync(this.node.path(path), text, { mode: 0o755 })
  }
}

const quorate = [...process.execArgv, resolve('services/quorate/src/main.ts')]
let cluster: CorosyncCluster
let a: Host
let b: Host

/** Arguments of `quorate` in the first alert. */
let firstAlert: string[]

const put = async (host: Host, value: string): Promise<boolean> =>
  (await host.request('PUT', '/keys/k', value)).endsWith(' 200')

/** Runs the job, and returns the host on which it ran. */
async function findJobHost(): Promise<string> {
  return (await a.quorate('job', 'run', 'where', '--wait')).trim()
}

/** Stands in for quorate-fenced.socket on the first host. Returns the next report's `quorate` arguments. */
async function receiveAlert(): Promise<string[]> {
  const path = a.node.path('/run/quorate-fenced')
  await using server = createServer().listen({ path, writableAll: true })

  const [connection] = await once(server, 'connection')
  const [nodeid = '', time = ''] = `${await once(connection, 'data')}`.trim().split(' ')
  connection.end('0\n')
  return ['fenced', nodeid, '--at', time]
}

async function waitForBothOnline(): Promise<void> {
  await waitUntil(async () => {
    const { stdout } = await a.node.exec('crm_resource', ['--locate', '--resource', 'primary.tag'])
    return stdout.includes('node2')
  }, 'Pacemaker runs the tag on the second host')
}

test.before(async () => {
  chmodSync(folder, 0o1777)

  cluster = await CorosyncCluster.start({
    nodes: 2,
    tokenMs: 3000,
    quorum: { twoNode: true },
    realtime: false,
  })
  ;[a, b] = cluster.nodes.map((node) => new Host(node)) as [Host, Host]

  for (const host of [a, b]) {
    await host.install()
    host.start()
  }

  await waitUntil(() => put(a, 'both'), 'the group confirms a change')
  await waitUntil(async () => {
    const args = ['--replace', '--scope', 'configuration', '--xml-text', configuration]
    return (await a.node.exec('cibadmin', args)).code === 0
  }, 'Pacemaker takes its configuration')
  await waitForBothOnline()
})

test('a job runs where Pacemaker has started its tag', async () => {
  await a.quorate('job', 'add', 'where', '--tag', 'primary', '--', 'hostname')
  match(await findJobHost(), 'node2')

  await a.run('crm_resource', '--ban', '--resource', 'primary.tag', '--node', 'node2')
  await a.run('crm_resource', '--wait')
  match(await findJobHost(), 'node1')

  await a.run('crm_resource', '--clear', '--resource', 'primary.tag')
  await waitForBothOnline()
})

test('the survivor continues after the fencing, and not before', async () => {
  await cluster.partition([[1], [2]])
  await waitUntil(async () => existsSync(file('fencing.node1')), 'the first host fences')

  // Corosync considers both sides quorate, and both would have had time to continue.
  await sleep(3000)
  for (const host of [a, b]) not.ok(await put(host, 'too early'))
  match(await a.request('GET', '/healthz'), 'quorate fenced')

  await b.switchOff()
  // This file lets the waiting fence agent report success.
  writeFileSync(file('off'), '')
  firstAlert = await receiveAlert()
  rmSync(file('off'))
  match(await a.quorate(...firstAlert), 'Node 2 counts as fenced')

  await waitUntil(() => put(a, 'alone'), 'the survivor confirms a change')
  match(await findJobHost(), 'node1')
})

test('the other host returns with all data', async () => {
  await cluster.heal()
  await b.node.daemon.start()
  b.start()
  await waitUntil(async () => (await b.request('GET', '/readyz')).endsWith(' 200'), 'the host is ready')

  match(await b.request('GET', '/keys/k?stale=true'), 'alone')

  await waitUntil(() => put(b, 'both again'), 'the group confirms a change')
})

test('in the next partition, the old alert does not apply to the restarted node', async () => {
  await cluster.partition([[1], [2]])
  await cluster.waitForRing([1])
  const { code, stderr } = await a.tryQuorate(...firstAlert)

  is(code, 1)
  match(stderr, 'node 2 may have started again since this fencing')
  not.ok(await put(a, 'split'))
})

test.after(() => cluster?.close())

test.run()
