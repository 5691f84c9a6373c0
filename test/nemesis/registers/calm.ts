// The calm phase at the end of a register run, after all faults have stopped. The replicas must now converge:
// each has to catch up, finish its pending commands, and reach the same state as the others.

import type { Nemesis } from '@quorate/testkit'
import {
  instantMs,
  type ReplicaProcess,
  type ReplicaSlot,
  type StatusSummary,
} from '@quorate/testkit/internal/nemesis'
import type { Clients } from './clients.ts'
import type { FinalState } from './history.ts'

const convergenceTimeoutMs = 60_000
const readDeadlineMs = 10_000

type RegisterNemesis = Nemesis<ReplicaSlot>
type StatusSource = Pick<RegisterNemesis, 'untilDone' | 'services'>

/** The status of each replica, or `null` for a replica that is not open yet. */
type Statuses = readonly (StatusSummary | null)[]

export interface Convergence {
  readonly finalState: FinalState

  /** Time from the end of all faults until every replica had caught up. */
  readonly convergedMs: number

  readonly violations: readonly string[]
}

/**
 * Waits for all replicas to catch up, stops the clients, and compares the replicas' states.
 *
 * @throws {NotJudged} if the host was too busy for a verdict
 * @throws {Error} if a replica stops or does not catch up
 */
export async function converge(nemesis: RegisterNemesis, clients: Clients): Promise<Convergence> {
  const startMs = instantMs()
  await untilCurrent(nemesis)
  const convergedMs = instantMs() - startMs

  await clients.stop()
  const statuses = await untilSameIndex(nemesis)
  const { digests, contents } = await readStates(nemesis)

  const violations = statuses.flatMap(checkStatus)
  if (new Set(digests).size > 1) {
    violations.push(`The replicas hold different states: the digests are ${digests.join(', ')}.`)
  }

  return { finalState: { contents, atMs: instantMs() }, convergedMs, violations }
}

/**
 * Stops the clients, and returns the state of the first replica that responds. Unlike `converge`, this works
 * even if some replicas are lost for good.
 *
 * @throws {Error} if no replica responds
 */
export async function salvageState(nemesis: RegisterNemesis, clients: Clients): Promise<FinalState> {
  await clients.stop()

  const responses = nemesis.services.map(({ process }) =>
    process.request('contents', { deadlineMs: convergenceTimeoutMs }),
  )
  const contents = await Promise.any(responses).catch(({ errors }: AggregateError) => {
    throw errors[0]
  })

  return { contents, atMs: instantMs() }
}

/** Waits until every replica is a member and has caught up. Call this only while there are no faults. */
export function untilCurrent(nemesis: StatusSource): Promise<true> {
  return pollStatuses(nemesis, 'all replicas to be up to date', (statuses) => {
    const stopped = statuses.find((status) => status !== null && status.ended !== null)
    if (stopped) throw new Error(`A replica has stopped, so it cannot catch up: ${stopped.ended}`)

    const areAllCurrent = statuses.every(
      (status) => status?.primary === true && status.members.length === statuses.length,
    )
    return areAllCurrent ? true : undefined
  })
}

/** Waits until all replicas have applied the same index. Stop the clients first, or the log keeps growing. */
function untilSameIndex(nemesis: RegisterNemesis): Promise<StatusSummary[]> {
  const goal = 'all replicas to have applied the same index, without pending commands'

  return pollStatuses(nemesis, goal, (statuses) => {
    const open = statuses.filter((status) => status !== null)
    if (open.length < statuses.length) return undefined

    const index = open[0]?.applied
    const areAllSettled = open.every(
      ({ applied, pendingCommands }) => applied === index && pendingCommands === 0,
    )
    return areAllSettled ? open : undefined
  })
}

/**
 * Polls the status of all replicas until `evaluate` returns a value, and resolves with that value.
 *
 * @param goal describes what we are waiting for, in case of a timeout
 */
function pollStatuses<T>(
  nemesis: StatusSource,
  goal: string,
  evaluate: (statuses: Statuses) => T | undefined,
): Promise<T> {
  let statuses: Statuses = []

  return nemesis.untilDone({
    what: goal,
    timeoutMs: convergenceTimeoutMs,
    look: async () => {
      statuses = await Promise.all(nemesis.services.map(({ process }) => process.request('status', null)))
      return evaluate(statuses)
    },
    seen: () => statuses.map((status) => JSON.stringify(status)).join('\n'),
  })
}

/** Reads the digest of every replica, and the contents of the first. */
function readStates(
  nemesis: RegisterNemesis,
): Promise<{ digests: readonly string[]; contents: FinalState['contents'] }> {
  const replicas = nemesis.services.map(({ process }) => process)
  const firstReplica = replicas[0] as ReplicaProcess
  const params = { deadlineMs: readDeadlineMs }

  return nemesis.ask('every replica to return its state', async () => {
    const digests = await Promise.all(replicas.map((replica) => replica.request('digest', params)))
    const contents = await firstReplica.request('contents', params)
    return { digests, contents }
  })
}

function checkStatus({ divergences, ended, unreadable }: StatusSummary): string[] {
  const violations: string[] = []

  if (divergences > 0) violations.push(`A replica's state differed from the majority's ${divergences} times.`)
  if (ended !== null) violations.push(`A replica has stopped: ${ended}`)
  if (unreadable > 0) violations.push(`A replica could not read ${unreadable} messages.`)

  return violations
}
