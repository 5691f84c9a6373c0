// Records what the clients of a run did, and compares it with the final state. This state must contain every
// confirmed command once, and none that was reported as unapplied. The order of its commands must explain
// what the clients saw.

import {
  type RecordedOperation,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
  unknownOutput,
} from '@quorate/testkit'
import {
  type ClientInput,
  type Register,
  type RegisterKey,
  type RegisterResult,
  violationInOrder,
} from '@quorate/testkit/internal/nemesis'

export interface Recorded {
  readonly client: string
  readonly input: ClientInput
  /**
   * Instant before the operation was sent to the replica's process. The outcome contains a more exact
   * instant.
   */
  readonly invokedAt: number
  /** `null` if there was no answer. */
  outcome: RegisterResult | null
}

export type OperationCounts = Readonly<Record<'ok' | 'failed' | 'unknown', number>>

/** The longest time in which no operation succeeded on any node. */
export interface Stall {
  readonly beginMs: number
  readonly lastsMs: number
}

export class History {
  readonly operations: Recorded[] = []
  /** Instant at which a client received the last confirmation of a command. */
  lastCommitAt: number
  readonly beginMs: number

  /** @param beginMs instant from which stalls count */
  constructor(beginMs: number) {
    this.beginMs = beginMs
    this.lastCommitAt = beginMs
  }

  begin(operation: Omit<Recorded, 'outcome'>): Recorded {
    const recorded = { ...operation, outcome: null }
    this.operations.push(recorded)
    return recorded
  }

  end(recorded: Recorded, outcome: RegisterResult): void {
    recorded.outcome = outcome
    // Answers come from several processes, and can arrive out of order.
    if (outcome.became === 'ok' && recorded.input.type !== 'read') {
      this.lastCommitAt = Math.max(this.lastCommitAt, outcome.returnedAt)
    }
  }

  /** Number of operations by outcome. Those without an answer are unknown. */
  get counts(): OperationCounts {
    const count = (became: RegisterResult['became']): number =>
      this.operations.filter(({ outcome }) => outcome?.became === became).length
    const [ok, failed] = [count('ok'), count('unapplied')]
    return { ok, failed, unknown: this.operations.length - ok - failed }
  }

  /** Returns the longest stall so far. Its `beginMs` counts from the beginning of the history. */
  longestStall(nowMs: number): Stall {
    const successes = this.operations.flatMap(({ outcome }) =>
      outcome?.became === 'ok' ? [outcome.returnedAt] : [],
    )
    let longest = { beginMs: 0, lastsMs: 0 }
    let lastMs = this.beginMs
    for (const atMs of [...successes.sort((a, b) => a - b), nowMs]) {
      if (atMs - lastMs > longest.lastsMs) {
        longest = { beginMs: lastMs - this.beginMs, lastsMs: atMs - lastMs }
      }
      lastMs = atMs
    }
    return longest
  }
}

/** All registers at the end of a run, and the instant at which they were read. */
export interface FinalState {
  readonly contents: Readonly<Record<RegisterKey, Register>>
  readonly atMs: number
}

const idsNamedMax = 10

type RegisterOperation = RecordedOperation<RegisterInput<number>, RegisterOutput<number>>

/** Returns the violations. */
export function judge(operations: readonly Recorded[], final: FinalState): string[] {
  const violations = commandViolations(operations, final.contents)
  // A missing or repeated command also breaks the order. Reporting both would add nothing.
  return violations.length > 0 ? violations : orderViolations(operations, final)
}

function commandViolations(operations: readonly Recorded[], contents: FinalState['contents']): string[] {
  const applied = Object.values(contents).flatMap((register) => register.applied)
  const inState = new Set(applied)
  const commands = operations.flatMap(({ input, outcome }) =>
    input.type === 'read' ? [] : [{ id: input.id, became: outcome?.became ?? 'unknown' }],
  )
  const submitted = new Set(commands.map(({ id }) => id))
  const idsThat = (became: string, is: boolean): number[] =>
    commands.flatMap((each) => (each.became === became && inState.has(each.id) === is ? [each.id] : []))
  return [
    losses(operations, idsThat('ok', false)),
    violation('that were reported as unapplied, but are in the state', idsThat('unapplied', true)),
    violation('that were applied more than once', repeated(applied)),
    violation(
      'that were never submitted, but are in the state',
      applied.filter((id) => !submitted.has(id)),
    ),
  ].flat()
}

function losses(operations: readonly Recorded[], [first, ...others]: readonly number[]): string[] {
  const confirmed = operations.find(({ input }) => input.type !== 'read' && input.id === first)
  if (confirmed === undefined) return []
  const { client, input } = confirmed
  const more = others.length === 0 ? '' : `, nor ${others.length} more that were confirmed: ${listed(others)}`
  return [
    `The ${input.type} of ${first} to ${input.key} was confirmed to client ${client}, but the group does not have it${more}.`,
  ]
}

function violation(which: string, ids: readonly number[]): string[] {
  return ids.length === 0 ? [] : [`Commands ${which}: ${listed(ids)}`]
}

const listed = (ids: readonly number[]): string =>
  `${ids.slice(0, idsNamedMax).join(', ')}${ids.length > idsNamedMax ? ` and ${ids.length - idsNamedMax} more` : ''}`

function repeated(ids: readonly number[]): number[] {
  const once = new Set<number>()
  return ids.filter((id) => once.size === once.add(id).size)
}

/**
 * Checks that the order in which the replicas applied the commands explains what the clients saw. The final
 * value of each register counts as one last read.
 */
function orderViolations(operations: readonly Recorded[], { contents, atMs }: FinalState): string[] {
  const registers = Object.entries(contents)
  // The place of a read is the number of commands that its register had applied by then. The first command
  // gets the place 0.5, between the reads at 0 and those at 1.
  const places = new Map(
    registers.flatMap(([, { applied }]) => applied.map((id, place) => [id, place + 0.5])),
  )
  const placed = operations.flatMap((each) => place(each, places))
  placed.sort((a, b) => a.place - b.place || a.operation.invokedAt - b.operation.invokedAt)
  const lastReads = registers.map(([key, { value }]): RegisterOperation => {
    const input = { type: 'read', key } as const
    return { client: 'of the final read', input, output: value, invokedAt: atMs, returnedAt: atMs }
  })
  const order = [...placed.map(({ operation }) => operation), ...lastReads]
  const violation = violationInOrder(order, registerModel(0))
  return violation === undefined ? [] : [violation]
}

/**
 * Leaves out operations without effect: reads that returned no value, and commands that are not in the state.
 */
function place(
  { client, outcome, input, invokedAt: begunAt }: Recorded,
  places: ReadonlyMap<number, number>,
): { readonly place: number; readonly operation: RegisterOperation }[] {
  const place = input.type === 'read' ? outcome?.place : places.get(input.id)
  if (place === undefined) return []
  const registerInput = input.type === 'read' ? input : { ...input, value: input.id }
  const by = { client, input: registerInput, invokedAt: outcome?.invokedAt ?? begunAt }
  if (outcome?.became !== 'ok') return [{ place, operation: { ...by, output: unknownOutput } }]
  return [{ place, operation: { ...by, output: outcome.value, returnedAt: outcome.returnedAt } }]
}
