// Simulates an operator who blindly follows the advice in the status, after each history of failures and
// under each quorum policy. The group must recover, and keep its data unless the advice warned of a loss.

import type { ForceOrder, QuorumPolicy } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, not, ok, unreachable } from 'uvu/assert'
import { RequestError } from '../../errors.ts'
import type { NewEvent } from '../../service/reports.ts'
import { describeFinding, explainOutage } from '../status/operator-messages.ts'
import { recordReplica } from '../status/replica-events.ts'
import type { Timeline } from '../status/timeline.ts'
import { findToleranceProblems } from '../status/tolerance.ts'
import { followWarnings } from '../status/warnings.ts'
import { reportFenced } from './fencing.ts'
import { force } from './force.ts'
import { type Counter, Hosts, hangMs } from './hosts.test-support.ts'

/** Waits until a replica has noticed the absent nodes, and is either primary or knows why it is not. */
const settle = (hosts: Hosts, nodeid: number): Promise<void> =>
  waitUntil(() => {
    const { members, primary, obstacle } = hosts.replica(nodeid).status
    return members.length + hosts.absent.length === hosts.nodeids.length && (primary || obstacle !== null)
  }, `an outcome on node ${nodeid}`)

/** Reports the absent nodes as fenced. The last report must succeed if and only if the group then works. */
async function fence(hosts: Hosts, nodeid: number): Promise<void> {
  const replica = hosts.replica(nodeid)
  let hasSucceeded = false

  for (const node of hosts.absent) {
    const result = await reportFenced(replica, { node, atMs: Date.now() }, hangMs).catch(toRejection)
    hasSucceeded = !(result instanceof RequestError) && result.obstacle === null
  }

  await settle(hosts, nodeid)

  is(hasSucceeded, replica.status.primary, '`fenced` succeeds exactly if the group continues')
}

function toRejection(error: unknown): RequestError {
  if (error instanceof RequestError) return error
  throw error
}

/** Sends a force order. If the node rejects it, sends the order that the node suggests, which must work. */
async function forceAsAdvised(replica: Counter, order: ForceOrder): Promise<void> {
  const result = await force(replica, order, hangMs).catch(toRejection)
  if (!(result instanceof RequestError)) return

  const { order: suggested } = result.details as { order?: ForceOrder }
  ok(suggested, result.message)

  await force(replica, suggested, hangMs)
}

/**
 * Follows a node's advice until it works, without starting other nodes. Returns whether `force` was needed.
 */
async function continueAlone(hosts: Hosts, nodeid: number, advisedCommands: Set<string>): Promise<boolean> {
  const replica = hosts.replica(nodeid)
  await settle(hosts, nodeid)
  if (replica.status.primary) return false

  const advice = describeFinding(explainOutage(replica.status))

  if (advice.includes('`pcs quorum unblock`')) {
    advisedCommands.add('unblock')
    not.match(advice, 'quorate force')
    await fence(hosts, nodeid)
    await hosts.unblock(nodeid)
  } else if (advice.includes('`quorate fenced')) {
    advisedCommands.add('fenced')
    not.match(advice, 'quorate force')
    await fence(hosts, nodeid)
  } else if (advice.includes('`quorate force')) {
    advisedCommands.add('force')
    if (hosts.policy === 'votequorum') match(advice, /cannot know|newer data/)
    await expectNothingSafer(hosts, nodeid)
    await forceAsAdvised(replica, { missing: hosts.absent })
    return true
  } else {
    unreachable(`The advice names no command: ${advice}`)
  }

  await replica.ready({ deadlineMs: hangMs })
  return false
}

/** The status may name `force` only if neither a report of fencing nor Corosync's quorum helps. */
async function expectNothingSafer(hosts: Hosts, nodeid: number): Promise<void> {
  if (hosts.isWaiting(nodeid)) await hosts.unblock(nodeid)
  await fence(hosts, nodeid)
  not.ok(hosts.replica(nodeid).status.primary, '`force` was advised without need')
}

/** Checks that all nodes vote, have the same data, and can each hand over. */
async function expectHealth(hosts: Hosts): Promise<void> {
  const replicas = hosts.nodeids.map((nodeid) => hosts.replica(nodeid))
  await Promise.all(replicas.map((replica) => replica.ready({ deadlineMs: hangMs })))

  // In a service, the autopilot does this.
  if (hosts.policy === 'majority') {
    await hosts.replica(1).admin.changeVoters({ add: hosts.nodeids, deadlineMs: hangMs })
  }

  for (const replica of replicas) {
    is(await replica.read(({ value }) => value), hosts.confirmed)
    equal(replica.status.voters.nodeids, hosts.nodeids)
  }

  await waitUntil(
    () => replicas.every(({ status }) => status.primary && status.standbys.length === 0),
    'all votes',
  )
}

const departures = ['shutDown', 'losePower'] as const

/** The events after all nodes but node 1 have left. Each returns the node that then runs alone. */
const sequels: Record<string, (hosts: Hosts) => Promise<number>> = {
  'node 1 keeps running': async () => 1,
  'node 1 restarts its service': async (hosts) => {
    await hosts.stopService(1)
    await hosts.boot(1)
    return 1
  },
}
for (const departure of departures) {
  for (const nodeid of [1, 2]) {
    sequels[`${departure}(1), and node ${nodeid} boots`] = async (hosts) => {
      await hosts[departure](1)
      await hosts.boot(nodeid)
      return nodeid
    }
  }
}

/** The operator's options for the absent nodes. */
const endings = ['they start', 'they return later', 'they are replaced'] as const

interface History {
  readonly departure: (typeof departures)[number]
  readonly isFenced: boolean
  readonly sequel: string
  readonly ending: (typeof endings)[number]
}

const histories: History[] = departures.flatMap((departure) =>
  (departure === 'losePower' ? [false, true] : [false]).flatMap((isFenced) =>
    Object.keys(sequels).flatMap((sequel) =>
      endings.map((ending) => ({ departure, isFenced, sequel, ending })),
    ),
  ),
)

async function play(hosts: Hosts, history: History, advisedCommands: Set<string>): Promise<void> {
  for (const nodeid of hosts.nodeids.slice(1)) await hosts[history.departure](nodeid)
  await settle(hosts, 1)
  if (history.isFenced) await fence(hosts, 1)
  if (hosts.replica(1).status.primary) await hosts.write(1)

  const nodeid = (await sequels[history.sequel]?.(hosts)) as number
  const replica = hosts.replica(nodeid)
  await settle(hosts, nodeid)

  if (history.ending !== 'they start') {
    const wasForced = await continueAlone(hosts, nodeid, advisedCommands)
    if (!wasForced) is(await replica.read(({ value }) => value), hosts.confirmed)
    await hosts.write(nodeid)
  } else if (!replica.status.primary) {
    match(explainOutage(replica.status).hint, /start/i)
  }

  for (const absent of hosts.absent) {
    if (history.ending === 'they are replaced') hosts.replaceDisk(absent)
    await hosts.boot(absent)
  }

  await expectHealth(hosts)
}

/** The commands that the status advises. A new policy does not compile without its list. */
const commands: Record<QuorumPolicy, string[]> = {
  majority: ['force'],
  votequorum: ['fenced', 'force', 'unblock'],
}

const clusters = [[1, 2], ...(process.env['QUORATE_TEST_ALL'] ? [[1, 2, 3]] : [])]

for (const policy of Object.keys(commands) as QuorumPolicy[]) {
  for (const nodeids of clusters) {
    const group = `${nodeids.length} hosts with ${policy}`

    test(`${group}: following the advice restores health after every history`, async () => {
      const advisedCommands = new Set<string>()

      const failures = await Promise.all(
        histories.map(async (history) => {
          await using hosts = await Hosts.start(policy, nodeids)
          return await play(hosts, history, advisedCommands).then(
            () => [],
            (error: Error) => `${JSON.stringify(history)}: ${error.message}`,
          )
        }),
      )

      equal(failures.flat(), [])
      equal([...advisedCommands].sort(), commands[policy])
    })

    test(`${group}: no order changes a healthy group without a confirmation`, async () => {
      await using hosts = await Hosts.start(policy, nodeids)
      const replica = hosts.replica(2)

      await waitUntil(() => replica.status.upToDate.length === nodeids.length, 'all acks')
      const { generation } = replica.status
      const others = nodeids.filter((nodeid) => nodeid !== 2)

      for (const missing of [undefined, [1], others]) {
        for (const voters of [undefined, [2], nodeids]) {
          for (const logOf of [undefined, 2]) {
            const result = await force(replica, { missing, voters, logOf }, hangMs).catch(toRejection)
            ok(result instanceof RequestError, JSON.stringify({ missing, voters, logOf }))
            is(result.message.includes('quorate members'), policy === 'majority')
          }
        }
      }

      is(replica.status.generation, generation)

      await forceAsAdvised(replica, { missing: others, voters: [2] })
      equal(replica.status.voters.nodeids, [2])
    })
  }
}

test('with votequorum, an order that drops a lost voter is replaced by one that keeps it', async () => {
  await using hosts = await Hosts.start('votequorum', [1, 2])

  await hosts.losePower(2)
  await settle(hosts, 1)
  await forceAsAdvised(hosts.replica(1), { missing: [2], voters: [1] })
  await hosts.boot(2)

  await expectHealth(hosts)
})

/** Follows a hint that names `quorate force --voters`. */
function forceVoters(replica: Counter, hint = ''): Promise<void> {
  const [, voters] = /"quorate force --voters ([\d,]+)"/.exec(hint) ?? []
  ok(voters, hint)
  return forceAsAdvised(replica, { voters: voters.split(',').map(Number) })
}

for (const isBack of [true, false]) {
  test(`with votequorum, the advice restores a node's vote ${isBack ? 'after' : 'before'} it returns`, async () => {
    await using hosts = await Hosts.start('votequorum', [1, 2])
    const replica = hosts.replica(1)

    await hosts.losePower(2)
    await settle(hosts, 1)
    await force(replica, { missing: [2], voters: [1], yes: true }, hangMs)
    if (isBack) await hosts.boot(2).then(() => hosts.replica(2).ready())

    const settings = { twoNode: true, device: { model: undefined, votes: undefined } }
    const [problem] = findToleranceProblems(replica.status.voters, hosts.nodeids, settings)
    await replica.ready()
    await forceVoters(replica, problem?.hint)
    if (!isBack) await hosts.boot(2)

    await expectHealth(hosts)
  })
}

test('with votequorum, the advice removes a voter that the configuration no longer lists', async () => {
  await using hosts = await Hosts.start('votequorum', [1, 2, 3])

  await hosts.shutDown(3)
  await hosts.stopService(1)
  await hosts.boot(1, [1, 2])
  const replica = hosts.replica(1)
  const findProblems = followWarnings(replica, () => [1, 2])

  await replica.ready()
  await forceVoters(replica, findProblems()[0]?.hint)

  equal([replica.status.voters.nodeids, findProblems()], [[1, 2], []])
})

for (const policy of Object.keys(commands) as QuorumPolicy[]) {
  test(`with ${policy}, the nodes log exactly the hand-overs that happen`, async () => {
    await using hosts = await Hosts.start(policy, [1, 2])
    const lines: string[] = []

    for (const nodeid of hosts.nodeids) {
      const record = ({ kind, message }: NewEvent) => kind === 'voters' && lines.push(`${nodeid}: ${message}`)
      recordReplica(hosts.replica(nodeid), { record } as unknown as Timeline, { share() {} })()
    }

    await hosts.shutDown(2)
    await settle(hosts, 1)
    await hosts.boot(2)
    await expectHealth(hosts)

    await hosts.losePower(2)
    await settle(hosts, 1)
    await fence(hosts, 1)

    const handOver = 'Node 2 has handed over to node 1. From now on, the newest data is there'
    const expected = [`1: ${handOver}`, '1: Node 2 has caught up, and votes again', `2: ${handOver}`]
    equal(lines.sort(), policy === 'majority' ? [] : expected.sort())
  })
}

test.run()
