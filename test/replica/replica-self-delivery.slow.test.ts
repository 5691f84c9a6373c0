// Some systems confirm a command as soon as its sender receives it back from Corosync. This test shows that
// such systems lose confirmed commands, and that Quorate does not. It pauses one Corosync daemon during
// traffic, while the other nodes go on. When the daemon continues, it still delivers commands from its own
// node that no other node has received.

import { fileURLToPath } from 'node:url'
import { CorosyncCluster } from '@quorate/testkit'
import type { RegisterResult, ReplicaProcess } from '@quorate/testkit/internal/nemesis'
import { instantMs } from '@quorate/testkit/internal/nemesis'
import { equal, is, ok } from 'uvu/assert'
import type { SeededFault } from '../../packages/core/seeded-faults/catalogue.ts'
import { faultVariable } from '../../packages/core/seeded-faults/faulty-copy.ts'
import { clusterTest, shortTokenMs } from '../support/cluster-test.ts'
import { allUpToDate, digests, type StartOptions, startReplica } from '../support/replicas.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const test = clusterTest('a paused corosync')

const program = fileURLToPath(new URL('../support/programs/witness.ts', import.meta.url))

/**
 * Several attempts are needed, because chance decides what the daemon handles first when it continues. If
 * messages of the new ring come before the token of its old ring, it delivers no commands that others lack.
 */
const attemptsMax = 30

/**
 * Token timeout of the daemon that is paused. It is so long that the daemon still uses its old ring when it
 * continues. With the short timeout of the other daemons, three of four attempts showed nothing, because the
 * daemon left its ring immediately.
 */
const pausedTokenMs = 20_000

/** Commands that node 3 sends to its paused daemon, whose socket has room for about seventy messages. */
const commandsPaused = 60

/** One command per message, so that many messages are in flight when the daemon is paused. */
const limits = { batchCommandsMax: 1, proposalsInFlightMax: commandsPaused }

/**
 * Commands that node 1 or 2 sends at a time. With more, the paused daemon would find many messages of the new
 * ring when it continues, and leave its old ring immediately.
 */
const commandsOthers = 5

/** An event of programs/witness.ts. */
interface WitnessEvent {
  readonly ring: string
  readonly nodes: string
  readonly ids: readonly number[]
  readonly atMs: number
}

interface Submitted {
  readonly id: number
  readonly outcome: RegisterResult
}

let cluster: CorosyncCluster
let replicas: ReplicaProcess[]
let lastId = 0

const replica = (nodeid: number): ReplicaProcess => replicas[nodeid - 1] as ReplicaProcess

function listEvents(nodeid: number, event: 'view' | 'delivered'): WitnessEvent[] {
  return replica(nodeid).reports.flatMap((report) =>
    report.event === event ? [JSON.parse(report.text) as WitnessEvent] : [],
  )
}

async function submit(nodeid: number): Promise<Submitted> {
  const id = ++lastId
  return { id, outcome: await replica(nodeid).perform({ type: 'write', key: `w/${id};`, id }, hangLimitMs) }
}

const submitMany = (nodeid: number, count: number): Promise<Submitted[]> =>
  Promise.all(Array.from({ length: count }, () => submit(nodeid)))

/** Returns the ids of the commands a node delivered in this ring while all three replicas were members. */
function deliveredIn(nodeid: number, ring: string): Set<number> {
  const inRing = listEvents(nodeid, 'delivered').filter(
    (delivery) => delivery.ring === ring && delivery.nodes === '1,2,3',
  )
  return new Set(inRing.flatMap(({ ids }) => ids))
}

async function startAll(options: StartOptions): Promise<void> {
  replicas = [1, 2, 3].map((nodeid) => startReplica(cluster, nodeid, { limits, ...options, program }))
  await allUpToDate(replicas)
}

interface Trial {
  /** Commands of node 3 that its daemon delivered in the old ring, and that no other node received there. */
  readonly deliveredAlone: readonly number[]

  /** Commands of `deliveredAlone` that the replica had confirmed before it knew of another ring. */
  readonly confirmedAlone: readonly number[]

  readonly submitted: readonly Submitted[]
}

/** Pauses and continues the daemon of node 3 while all nodes send commands. */
async function pauseAndContinue(): Promise<Trial> {
  const ring = listEvents(3, 'view').at(-1)?.ring as string
  const sentBeforePause = [1, 2].map((nodeid) => submitMany(nodeid, commandsOthers))

  await cluster.node(3).daemon.kill('SIGSTOP')
  const sentWhilePaused = submitMany(3, commandsPaused)
  await replica(1).waitForStatus(
    'up to date without node 3',
    (status) => status.primary && status.members.length === 2,
  )
  const sentWithoutNode3 = await submitMany(1, commandsOthers)

  const continuedMs = instantMs()
  await cluster.node(3).daemon.kill('SIGCONT')
  await replica(3).waitForStatus('in a view of another ring', () => hasLeft(ring))

  const nextView = listEvents(3, 'view').find((view) => view.atMs > continuedMs) as WitnessEvent
  const elsewhere = new Set([...deliveredIn(1, ring), ...deliveredIn(2, ring)])
  const deliveredAlone = [...deliveredIn(3, ring)].filter((id) => !elsewhere.has(id))

  const submitted = [
    ...(await Promise.all([...sentBeforePause, sentWhilePaused])).flat(),
    ...sentWithoutNode3,
  ]
  const confirmedEarly = submitted.filter(
    ({ outcome }) => outcome.became === 'ok' && outcome.returnedAt < nextView.atMs,
  )
  const early = new Set(confirmedEarly.map(({ id }) => id))
  return { deliveredAlone, confirmedAlone: deliveredAlone.filter((id) => early.has(id)), submitted }
}

const hasLeft = (ring: string): boolean => listEvents(3, 'view').at(-1)?.ring !== ring

/** Checks that every confirmed command was applied once on all replicas. */
async function assertNothingLost(submitted: readonly Submitted[]): Promise<void> {
  await allUpToDate(replicas)
  is((await digests(replicas)).length, 1)

  const contents = await replica(3).request('contents', { deadlineMs: hangLimitMs })

  for (const { id, outcome } of submitted) {
    const { applied = [] } = contents[`w/${id};`] ?? {}
    if (outcome.became === 'ok') equal(applied, [id])
    ok(applied.length <= 1)
  }
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: shortTokenMs })
  await cluster.node(3).exec('corosync-cmapctl', ['-s', 'totem.token', 'u32', `${pausedTokenMs}`])
  await startAll({})
})

test('no confirmed command is lost, even though a resumed daemon delivers commands that other nodes lack', async () => {
  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    const { deliveredAlone, confirmedAlone, submitted } = await pauseAndContinue()

    equal(confirmedAlone, [])
    await assertNothingLost(submitted)
    if (deliveredAlone.length === 0) continue

    console.log(`A system that answers on self-delivery would have lost ${deliveredAlone.length} commands.`)
    return
  }

  throw new Error(`In ${attemptsMax} attempts, the paused daemon delivered no command that others lack.`)
})

test('a protocol that confirms on self-delivery loses confirmed commands in the same situation', async () => {
  await Promise.all(replicas.map((member) => member.request('close', null)))
  process.env[faultVariable] = 'commit-on-own-delivery' satisfies SeededFault
  await startAll({ group: 'faulty' })

  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    const { deliveredAlone, confirmedAlone } = await pauseAndContinue()
    if (deliveredAlone.length === 0) continue

    ok(confirmedAlone.length > 0, 'No command was confirmed on self-delivery.')
    return
  }

  throw new Error(`In ${attemptsMax} attempts, the paused daemon delivered no command that others lack.`)
})

test.after(() => cluster?.close())

test.run()
