// Simulates an operator who blindly follows the advice in the status, after each history of failures and
// under each quorum policy. The group must recover, and keep its data unless the advice warned of a loss.

import type { QuorumPolicy } from '@quorate/core'
import { recordReplica } from '@quorate/monitor/internal'
import { waitUntil } from '@quorate/test-support/wait-until'
import { formatExplanation } from '@quorate/util'
import { test } from 'uvu'
import { equal, is, match, not, ok, throws, unreachable } from 'uvu/assert'
import { RequestError } from '../../errors.ts'
import type { NewEvent } from '../../service/reports.ts'
import { describeOutage, explainOutage, listReplicaProblems } from '../status/advice.ts'
import { findToleranceProblems } from '../status/tolerance.ts'
import { reportFenced } from './fencing.ts'
import { Hosts, hangMs } from './hosts.test-support.ts'
import { checkRecovery } from './recovery-check.ts'

/** Waits until a replica has noticed the absent nodes, and is either primary or knows why it is not. */
const settle = (hosts: Hosts, nodeid: number): Promise<void> =>
  waitUntil(() => {
    const { members, primary, obstacle } = hosts.replica(nodeid).status
    return (
      members.length + hosts.absent.length === hosts.nodeids.length &&
      (primary || (obstacle !== null && obstacle.unresponsive === undefined))
    )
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

/** Runs `quorate recover` on a node that has no peer in its view. Its checks must pass. */
async function recoverAlone(hosts: Hosts, nodeid: number, voters?: readonly number[]): Promise<void> {
  checkRecovery(hosts.replica(nodeid).status, [], voters)
  await hosts.recover(nodeid, voters)
}

/** Starts a node that has old data, and follows its advice once it has met the recovered group. */
async function returnAfterRecovery(hosts: Hosts, nodeid: number): Promise<void> {
  await hosts.boot(nodeid)
  const replica = hosts.replica(nodeid)
  await waitUntil(() => replica.status.obstacle?.reason === 'replaced', `node ${nodeid} has retired`)

  match(explainOutage(replica.status).hint, `Run "quorate status" on the host of node ${nodeid}`)
  await hosts.reset(nodeid)
}

/** Follows a node's advice until it works, starting no other nodes. Returns whether `recover` was needed. */
async function continueAlone(hosts: Hosts, nodeid: number, advisedCommands: Set<string>): Promise<boolean> {
  const replica = hosts.replica(nodeid)
  await settle(hosts, nodeid)
  if (replica.status.primary) return false

  const advice = formatExplanation(explainOutage(replica.status))

  if (advice.includes('`pcs quorum unblock`')) {
    advisedCommands.add('unblock')
    not.match(advice, 'quorate recover')
    await fence(hosts, nodeid)
    await hosts.unblock(nodeid)
  } else if (advice.includes('`quorate fenced')) {
    advisedCommands.add('fenced')
    not.match(advice, 'quorate recover')
    await fence(hosts, nodeid)
  } else if (advice.includes('`quorate recover`')) {
    advisedCommands.add('recover')
    if (hosts.policy === 'votequorum') match(advice, /cannot know|newer data/)
    await expectNothingSafer(hosts, nodeid)
    await recoverAlone(hosts, nodeid)
    return true
  } else {
    unreachable(`The advice names no command: ${advice}`)
  }

  await replica.ready({ deadlineMs: hangMs })
  return false
}

/** The status may name `recover` only if neither a report of fencing nor Corosync's quorum helps. */
async function expectNothingSafer(hosts: Hosts, nodeid: number): Promise<void> {
  if (hosts.isWaiting(nodeid)) await hosts.unblock(nodeid)
  await fence(hosts, nodeid)
  not.ok(hosts.replica(nodeid).status.primary, '`recover` was advised without need')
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

  let wasRecovered = false
  if (history.ending !== 'they start') {
    wasRecovered = await continueAlone(hosts, nodeid, advisedCommands)
    if (!wasRecovered) is(await replica.read(({ value }) => value), hosts.confirmed)
    await hosts.write(nodeid)
  } else if (!replica.status.primary) {
    match(explainOutage(replica.status).hint, /start/i)
  }

  for (const absent of hosts.absent) {
    if (history.ending === 'they are replaced') {
      await hosts.reset(absent)
    } else if (wasRecovered) {
      await returnAfterRecovery(hosts, absent)
    } else {
      await hosts.boot(absent)
    }
  }

  await expectHealth(hosts)
}

/** The commands that the status advises. A new policy does not compile without its list. */
const commands: Record<QuorumPolicy, string[]> = {
  majority: ['recover'],
  votequorum: ['fenced', 'recover', 'unblock'],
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

    test(`${group}: no recovery of a healthy group passes the checks`, async () => {
      await using hosts = await Hosts.start(policy, nodeids)

      for (const nodeid of nodeids) {
        for (const voters of [undefined, [nodeid], nodeids]) {
          throws(
            () => checkRecovery(hosts.replica(nodeid).status, [], voters),
            (error: unknown) => error instanceof RequestError,
            JSON.stringify({ nodeid, voters }),
          )
        }
      }
    })
  }
}

test('with votequorum, a recovery is rejected while Corosync has no quorum', async () => {
  await using hosts = await Hosts.start('votequorum', [1, 2])
  await Promise.all([hosts.losePower(1), hosts.losePower(2)])
  await hosts.boot(1)
  await settle(hosts, 1)

  throws(() => checkRecovery(hosts.replica(1).status, [], undefined), /Corosync has no quorum/)
})

/** Follows a hint that names `quorate recover --voters` on node 1. */
async function changeVotersAsAdvised(hosts: Hosts, hint = ''): Promise<void> {
  const [, list] =
    /^.*stop the service on all hosts but one.*"quorate recover --voters ([\d,]+)".*reset --yes/.exec(hint) ??
    []
  ok(list, hint)
  const voters = list.split(',').map(Number)

  const others = hosts.nodeids.filter((nodeid) => nodeid !== 1 && !hosts.absent.includes(nodeid))
  for (const nodeid of others) await hosts.stopService(nodeid)
  await settle(hosts, 1)

  await recoverAlone(hosts, 1, voters)
  for (const nodeid of others) await hosts.reset(nodeid, voters)
}

for (const isBack of [true, false]) {
  test(`with votequorum, the advice restores a node's vote ${isBack ? 'after' : 'before'} it returns`, async () => {
    await using hosts = await Hosts.start('votequorum', [1, 2])

    await hosts.losePower(2)
    await settle(hosts, 1)
    await recoverAlone(hosts, 1, [1])
    if (isBack) await hosts.reset(2).then(() => hosts.replica(2).ready())

    const settings = { twoNode: true, device: { model: undefined, votes: undefined } }
    const [problem] = findToleranceProblems(hosts.replica(1).status.voters, hosts.nodeids, settings)
    await changeVotersAsAdvised(hosts, problem?.hint)
    if (!isBack) await returnAfterRecovery(hosts, 2)

    await expectHealth(hosts)
  })
}

test('with votequorum, the advice removes a voter that the configuration no longer lists', async () => {
  await using hosts = await Hosts.start('votequorum', [1, 2, 3])

  await hosts.shutDown(3)
  await hosts.stopService(1)
  await hosts.boot(1, [1, 2])

  await hosts.replica(1).ready()
  await changeVotersAsAdvised(
    hosts,
    listReplicaProblems(hosts.replica(1), [1, 2]).find(({ code }) => code === 'voters-differ')?.hint,
  )

  is(await hosts.replica(2).submit.count(), hosts.confirmed + 1)
  equal(hosts.replica(2).status.voters.nodeids, [1, 2])
})

for (const policy of Object.keys(commands) as QuorumPolicy[]) {
  test(`with ${policy}, the nodes log exactly the hand-overs that happen`, async () => {
    await using hosts = await Hosts.start(policy, [1, 2])
    const lines: string[] = []

    for (const nodeid of hosts.nodeids) {
      const record = ({ kind, message }: NewEvent) => kind === 'voters' && lines.push(`${nodeid}: ${message}`)
      const replica = hosts.replica(nodeid)
      recordReplica(replica, { record, describeOutage: () => describeOutage(replica.status) })()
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
