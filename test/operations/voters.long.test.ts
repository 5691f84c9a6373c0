// `quorate members` on real daemons, under load. The group grows from one host to five, moves to three other
// hosts, and shrinks to one. Nothing is recovered, no service restarts, no request fails, and the history is
// linearizable.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Status, StoreClient, type VotersResponse } from '@quorate/client'
import type { ConfSection } from '@quorate/testkit'
import {
  CorosyncCluster,
  checkLinearizable,
  type RecordedOperation,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
} from '@quorate/testkit'
import { Random } from '@quorate/testkit/internal/simulation'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { program, ServiceProcess } from '../support/service-process.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('changes of the voters on daemons')

const folder = temporaryFolder('voters')
const socketOn = (nodeid: number): string => join(folder, `${nodeid}.socket`)

let cluster: CorosyncCluster

/**
 * The `node { … }` blocks of all hosts, ordered by node id. At first, corosync.conf lists only host 1.
 */
let entries: ConfSection[]
const services = new Map<number, ServiceProcess>()
const loads = new Map<number, Load>()
const history: RecordedOperation<RegisterInput<string>, RegisterOutput<string>>[] = []
const crashes: string[] = []
let longestMs = 0

const keys = ['a', 'b', 'c']
const pauseMsMax = 200

/** A client that reads and writes at one node. Each request must succeed. */
class Load {
  readonly #running: Promise<void>
  #isStopping = false
  #failure: unknown

  constructor(nodeid: number) {
    this.#running = this.#run(nodeid).catch((error) => {
      this.#failure = error
    })
  }

  check(): void {
    if (this.#failure !== undefined) throw this.#failure
  }

  async stop(): Promise<void> {
    this.#isStopping = true
    await this.#running
    this.check()
  }

  async #run(nodeid: number): Promise<void> {
    const urls = [`unix:${socketOn(nodeid)}`]
    // A deadline of 1 ms leaves no time for retries, which would hide failed requests.
    await using client = new StoreClient({ urls, responseTimeoutMs: hangLimitMs, deadlineMs: 1 })
    const random = new Random(nodeid)

    for (let count = 1; !this.#isStopping; count++) {
      const key = random.pick(keys)
      const input: RegisterInput<string> = random.oneIn(2)
        ? { type: 'read', key }
        : { type: 'write', key, value: `${nodeid}.${count}` }

      const invokedAt = performance.now()
      let output: RegisterOutput<string>
      if (input.type === 'write') await client.put(key, input.value)
      else output = `${(await client.get(key))?.value ?? ''}`
      const returnedAt = performance.now()

      history.push({ client: nodeid, input, output, invokedAt, returnedAt })
      longestMs = Math.max(longestMs, returnedAt - invokedAt)
      await sleep(random.below(pauseMsMax))
    }
  }
}

async function startService(nodeid: number): Promise<void> {
  const service = new ServiceProcess(cluster.node(nodeid), {
    storage: join(folder, `${nodeid}`),
    options: ['--operator', socketOn(nodeid)],
    note: (line) => console.error(`${nodeid}: ${line}`),
    onCrash: (reason) => crashes.push(`node ${nodeid}: ${reason}`),
  })

  services.set(nodeid, service)
  await waitUntil(() => service.isReady())
  loads.set(nodeid, new Load(nodeid))
}

/** Lists further hosts in corosync.conf, and starts them. */
async function addHosts(...nodeids: readonly number[]): Promise<void> {
  const added = nodeids.map((nodeid) => entries[nodeid - 1] as ConfSection)
  cluster.configure((conf) => conf.sections('nodelist')[0]?.entries.push(...added))
  await cluster.node(Math.max(...services.keys())).reload()

  for (const nodeid of nodeids) await cluster.node(nodeid).daemon.start()
  await cluster.waitForRing([...services.keys(), ...nodeids])
  for (const nodeid of nodeids) await startService(nodeid)
}

async function removeHosts(...nodeids: readonly number[]): Promise<void> {
  for (const nodeid of nodeids) {
    await loads.get(nodeid)?.stop()
    await services.get(nodeid)?.kill('SIGKILL')
    await cluster.node(nodeid).daemon.stop()
    loads.delete(nodeid)
    services.delete(nodeid)
  }
}

/** Runs `quorate members` on a host, and returns the last line of its output. */
async function members<Result>(nodeid: number, ...args: readonly (string | number)[]): Promise<Result> {
  const cliArgs = [...process.execArgv, program, 'members', ...args.map(String), '--json']

  const { stdout, stderr } = await cluster
    .node(nodeid)
    .exec(process.execPath, [...cliArgs, '--url', `unix:${socketOn(nodeid)}`], { timeoutMs: hangLimitMs })

  // On a busy host, a response can take long enough for a message about the wait.
  is(stderr.replaceAll(/^Waiting for .*\n/gm, ''), '')

  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '')
}

/** Waits until each client has completed ten more operations. */
async function waitForTraffic(): Promise<void> {
  const before = history.length
  const hasProgressed = (nodeid: number): boolean =>
    history.slice(before).filter(({ client }) => client === nodeid).length >= 10

  await waitUntil(() => {
    for (const load of loads.values()) load.check()
    return [...loads.keys()].every(hasProgressed)
  })
}

async function changeVoters(
  nodeid: number,
  args: readonly (string | number)[],
  voters: readonly number[],
): Promise<void> {
  const { to, isDone } = await members<VotersResponse>(nodeid, ...args)
  equal([to, isDone], [voters, true])
  await waitForTraffic()
}

test.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 8,
    tokenMs: longTokenMs,
    daemons: [1],
    // With real-time priority, five daemons that are forming a ring can starve everything else of CPU.
    realtime: false,
    configure: (conf) => {
      conf.set('quorate.voters.followNodeList', 'no')
      conf.set('quorate.http.deadlineMs', hangLimitMs)
      conf.set('quorate.timeouts.noQuorumMs', hangLimitMs)
      const listed = conf.sections('nodelist')[0]?.entries as ConfSection[]
      entries = [...listed]
      listed.length = 1
    },
  })

  await startService(1)
  await waitForTraffic()
})

test('the group grows to two, three and five voters', async () => {
  await addHosts(2)
  await changeVoters(1, ['add', 2], [1, 2])

  await addHosts(3)
  await changeVoters(3, ['add', 3], [1, 2, 3])

  await addHosts(4, 5)
  await changeVoters(2, ['add', 4, 5], [1, 2, 3, 4, 5])
})

test('the group moves to three other hosts, and continues without the old ones', async () => {
  await addHosts(6)
  await changeVoters(1, ['replace', 1, 6], [2, 3, 4, 5, 6])
  await removeHosts(1)

  await addHosts(7)
  await changeVoters(7, ['replace', 2, 7], [3, 4, 5, 6, 7])
  await removeHosts(2)

  await addHosts(8)

  // This change removes a majority of the voters. Only the HTTP API can add and remove several nodes in a
  // single change.
  const body = JSON.stringify({ add: [8], remove: [3, 4, 5] })
  const request = [
    '--silent',
    '--unix-socket',
    socketOn(7),
    'http://operator/commands/admin/changeVoters',
    '--json',
    body,
  ]
  await waitUntil(async () => JSON.parse((await cluster.node(7).exec('curl', request)).stdout).result?.isDone)
  await waitForTraffic()

  await removeHosts(3, 4, 5)
  await waitForTraffic()
  const { voters, nodes } = await members<Status>(6)

  // The stopped hosts are still in the node list.
  const roles = [...Array(5).fill('standby'), ...Array(3).fill('voter')]
  equal([voters.nodeids, nodes.map(({ role }) => role)], [[6, 7, 8], roles])
})

test('the group shrinks to one voter, and its history is linearizable', async () => {
  await changeVoters(6, ['remove', 6, 7], [8])
  await removeHosts(6, 7)
  await waitForTraffic()
  await removeHosts(8)
  equal(crashes, [])

  const result = checkLinearizable(history, registerModel(''))
  ok(result.verdict === 'ok', JSON.stringify(result))

  console.log(`${history.length} operations; the longest took ${Math.round(longestMs)} ms`)
})

test.after(async () => {
  for (const service of services.values()) await service.kill('SIGKILL')
  await Promise.allSettled([...loads.values()].map((load) => load.stop()))
  await cluster?.close()
})

test.run()
