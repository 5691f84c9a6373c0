// The end of a run, without faults: all replicas must catch up, have no pending commands, and hold equal
// states.

import type { Nemesis } from '@quorate/testkit'
import type { ReplicaProcess, ReplicaSlot, StatusSummary } from '@quorate/testkit/internal/nemesis'
import { instantMs } from '@quorate/testkit/internal/nemesis'
import type { Clients } from './clients.ts'
import type { FinalState } from './history.ts'

const convergenceTimeoutMs = 60_000
const readDeadlineMs = 10_000

type RegisterNemesis = Nemesis<ReplicaSlot>

export interface Calm {
  readonly final: FinalState
  /** Time in ms from the end of all faults until every replica has caught up. */
  readonly convergedMs: number
  readonly violations: readonly string[]
}

/**
 * Waits until all replicas have the same state.
 *
 * @throws {NotJudged} the host was too busy for a verdict
 * @throws {Error} the replicas do not catch up, or a replica ends
 */
export async function calmDown(nemesis: RegisterNemesis, clients: Clients): Promise<Calm> {
  const beginMs = instantMs()
  await untilCurrent(nemesis)
  const convergedMs = instantMs() - beginMs
  await clients.stop()
  const statuses = await untilEqual(nemesis)
  const { digests, contents } = await untilRead(nemesis)
  const violations = statuses.flatMap(statusViolations)
  if (new Set(digests).size > 1) {
    violations.push(`The replicas hold different states: the digests are ${digests.join(', ')}.`)
  }
  return { final: { contents, atMs: instantMs() }, convergedMs, violations }
}

/**
 * Returns the state of the first replica that answers. Other replicas may be lost for good.
 *
 * @throws {Error} no replica answers
 */
export async function stateOfAnyReplica(nemesis: RegisterNemesis, clients: Clients): Promise<FinalState> {
  await clients.stop()
  const asked = nemesis.services.map(({ process }) =>
    process.order('contents', { deadlineMs: convergenceTimeoutMs }),
  )
  const contents = await Promise.any(asked).catch(({ errors }: AggregateError) => {
    throw errors[0]
  })
  return { contents, atMs: instantMs() }
}

/** Waits until every replica takes part and has caught up. Call this only while there are no faults. */
export function untilCurrent(nemesis: Pick<RegisterNemesis, 'untilDone' | 'services'>): Promise<true> {
  return untilAll(nemesis, 'all replicas to be up to date', (statuses) => {
    const ended = statuses.find((status) => status !== null && status.ended !== null)
    if (ended) throw new Error(`A replica has stopped, so it cannot catch up: ${ended.ended}`)
    const isCurrent = (status: StatusSummary | null): boolean =>
      status?.primary === true && status.members.length === statuses.length
    return statuses.every(isCurrent) ? true : undefined
  })
}

/** Waits until all replicas have applied the same index. Without clients, the log does not grow. */
function untilEqual(nemesis: RegisterNemesis): Promise<StatusSummary[]> {
  const what = 'all replicas to have applied the same index, without pending commands'
  return untilAll(nemesis, what, (all) => {
    const statuses = all.filter((status) => status !== null)
    const isDone = ({ applied, pendingCommands }: StatusSummary): boolean =>
      applied === statuses[0]?.applied && pendingCommands === 0
    return statuses.length === all.length && statuses.every(isDone) ? statuses : undefined
  })
}

/**
 * Asks all replicas for their status until `look` returns a value, and returns that value.
 *
 * @param look gets `null` for a replica that is not open yet
 */
function untilAll<T>(
  nemesis: Pick<RegisterNemesis, 'untilDone' | 'services'>,
  what: string,
  look: (statuses: readonly (StatusSummary | null)[]) => T | undefined,
): Promise<T> {
  let last: readonly (StatusSummary | null)[] = []
  return nemesis.untilDone({
    what,
    timeoutMs: convergenceTimeoutMs,
    look: async () => {
      last = await Promise.all(nemesis.services.map(({ process }) => process.order('status', null)))
      return look(last)
    },
    seen: () => last.map((status) => JSON.stringify(status)).join('\n'),
  })
}

/** Reads the digest of every replica, and the contents of one. */
function untilRead(
  nemesis: RegisterNemesis,
): Promise<Pick<FinalState, 'contents'> & { readonly digests: readonly string[] }> {
  const replicas = nemesis.services.map(({ process }) => process)
  const [first] = replicas as [ReplicaProcess]
  const asked = { deadlineMs: readDeadlineMs }
  return nemesis.ask('every replica to return its state', async () => {
    const digests = await Promise.all(replicas.map((replica) => replica.order('digest', asked)))
    return { digests, contents: await first.order('contents', asked) }
  })
}

function statusViolations({ divergences, ended, unreadable }: StatusSummary): string[] {
  return [
    ...(divergences > 0 ? [`A replica's state differed from the majority's ${divergences} times.`] : []),
    ...(ended === null ? [] : [`A replica has stopped: ${ended}`]),
    ...(unreadable > 0 ? [`A replica could not read ${unreadable} messages.`] : []),
  ]
}
