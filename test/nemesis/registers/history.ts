// Records the operations of the register clients, and checks them against the final state.
//
// An operation is either a read or a *command* (a write or a compare-and-set). Each command has a unique id,
// and each register lists the ids of the commands that were applied to it. These lists must contain every
// confirmed command exactly once, and no command that was reported as unapplied. Their order must also
// explain everything that the clients saw.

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

/** One operation in the history. */
export interface Recorded {
  readonly client: string
  readonly input: ClientInput

  /** The instant before the operation was sent to the replica's process. The outcome has a more exact one. */
  readonly invokedAt: number

  /** `null` if there was no response. */
  outcome: RegisterResult | null
}

export type OperationCounts = Readonly<Record<'ok' | 'failed' | 'unknown', number>>

/** A period in which no operation succeeded on any node. */
export interface Stall {
  /** Relative to the start of the history. */
  readonly beginMs: number

  readonly lastsMs: number
}

/** All registers at the end of a run, and the instant at which they were read. */
export interface FinalState {
  readonly contents: Readonly<Record<RegisterKey, Register>>
  readonly atMs: number
}

type RecordedCommand = Recorded & { readonly input: Exclude<ClientInput, { type: 'read' }> }
type ModelOperation = RecordedOperation<RegisterInput<number>, RegisterOutput<number>>

/** Maximum number of command ids that one message lists. */
const listedIdsMax = 10

export class History {
  readonly operations: Recorded[] = []

  /** The instant from which stalls are measured. */
  readonly startMs: number

  /** The latest instant at which a command was confirmed to a client. */
  lastCommitAt: number

  constructor(startMs: number) {
    this.startMs = startMs
    this.lastCommitAt = startMs
  }

  recordStart(invocation: Omit<Recorded, 'outcome'>): Recorded {
    const operation = { ...invocation, outcome: null }
    this.operations.push(operation)
    return operation
  }

  recordEnd(operation: Recorded, outcome: RegisterResult): void {
    operation.outcome = outcome

    if (outcome.became === 'ok' && isCommand(operation)) {
      // Responses come from several processes, so they can arrive out of order.
      this.lastCommitAt = Math.max(this.lastCommitAt, outcome.returnedAt)
    }
  }

  /** Number of operations by outcome. An operation without a response counts as unknown. */
  get counts(): OperationCounts {
    const ok = this.operations.filter(isConfirmed).length
    const failed = this.operations.filter(isReportedUnapplied).length

    return { ok, failed, unknown: this.operations.length - ok - failed }
  }

  /** Returns the longest stall so far, which may still be going on. */
  longestStall(nowMs: number): Stall {
    const successTimes = this.operations
      .flatMap(({ outcome }) => (outcome?.became === 'ok' ? [outcome.returnedAt] : []))
      .sort((a, b) => a - b)

    let longest = { beginMs: 0, lastsMs: 0 }
    let previousMs = this.startMs

    for (const atMs of [...successTimes, nowMs]) {
      const gapMs = atMs - previousMs
      if (gapMs > longest.lastsMs) longest = { beginMs: previousMs - this.startMs, lastsMs: gapMs }
      previousMs = atMs
    }
    return longest
  }
}

const isCommand = (operation: Recorded): operation is RecordedCommand => operation.input.type !== 'read'
const isConfirmed = ({ outcome }: Recorded): boolean => outcome?.became === 'ok'
const isReportedUnapplied = ({ outcome }: Recorded): boolean => outcome?.became === 'unapplied'
const idOf = ({ input }: RecordedCommand): number => input.id

/** Returns a message for each violation. */
export function checkHistory(operations: readonly Recorded[], finalState: FinalState): string[] {
  const violations = [...checkCommands(operations.filter(isCommand), finalState)]

  // A missing or repeated command also breaks the order, so reporting both would add nothing.
  return violations.length > 0 ? violations : checkOrder(operations, finalState)
}

/** Checks that the final state contains the right commands, regardless of their order. */
function* checkCommands(commands: readonly RecordedCommand[], { contents }: FinalState): Generator<string> {
  const appliedIds = Object.values(contents).flatMap((register) => register.applied)
  const idsInState = new Set(appliedIds)
  const isInState = (command: RecordedCommand): boolean => idsInState.has(idOf(command))

  const [firstLost, ...otherLost] = commands.filter((command) => isConfirmed(command) && !isInState(command))
  if (firstLost !== undefined) yield describeLoss(firstLost, otherLost.map(idOf))

  const misreportedIds = commands.filter(isReportedUnapplied).filter(isInState).map(idOf)
  if (misreportedIds.length > 0) {
    yield `Commands that were reported as unapplied, but are in the state: ${formatIds(misreportedIds)}`
  }

  const duplicateIds = findDuplicates(appliedIds)
  if (duplicateIds.length > 0) {
    yield `Commands that were applied more than once: ${formatIds(duplicateIds)}`
  }

  const submittedIds = new Set(commands.map(idOf))
  const phantomIds = appliedIds.filter((id) => !submittedIds.has(id))
  if (phantomIds.length > 0) {
    yield `Commands that were never submitted, but are in the state: ${formatIds(phantomIds)}`
  }
}

function describeLoss({ client, input }: RecordedCommand, otherIds: readonly number[]): string {
  const command = `The ${input.type} of ${input.id} to ${input.key}`
  const loss = `${command} was confirmed to client ${client}, but the group does not have it`
  if (otherIds.length === 0) return `${loss}.`

  return `${loss}, nor ${otherIds.length} more that were confirmed: ${formatIds(otherIds)}.`
}

function formatIds(ids: readonly number[]): string {
  const list = ids.slice(0, listedIdsMax).join(', ')
  const omitted = ids.length - listedIdsMax

  return omitted > 0 ? `${list} and ${omitted} more` : list
}

function findDuplicates(ids: readonly number[]): number[] {
  const seen = new Set<number>()
  const duplicates: number[] = []

  for (const id of ids) {
    if (seen.has(id)) duplicates.push(id)
    seen.add(id)
  }
  return duplicates
}

/**
 * Checks that the order in which the replicas applied the commands explains what the clients saw. The final
 * value of each register counts as one last read.
 */
function checkOrder(operations: readonly Recorded[], { contents, atMs }: FinalState): string[] {
  const ordered = orderAsApplied(operations, contents)

  for (const [key, { value }] of Object.entries(contents)) {
    const input = { type: 'read', key } as const
    ordered.push({ client: 'of the final read', input, output: value, invokedAt: atMs, returnedAt: atMs })
  }

  const violation = violationInOrder(ordered, registerModel(0))
  return violation === undefined ? [] : [violation]
}

/**
 * Sorts operations by their position in their register's history. Omits the operations that had no effect:
 * reads that returned no value, and commands that are not in the state.
 */
function orderAsApplied(operations: readonly Recorded[], contents: FinalState['contents']): ModelOperation[] {
  // A read's position is the number of commands that its register had applied by then. Commands go in
  // between, so the first one is at 0.5, after the reads at 0 and before those at 1.
  const commandPositions = new Map<number, number>()
  for (const { applied } of Object.values(contents)) {
    for (const [index, id] of applied.entries()) commandPositions.set(id, index + 0.5)
  }

  const entries: { position: number; operation: ModelOperation }[] = []
  for (const operation of operations) {
    const { input, outcome } = operation
    const position = input.type === 'read' ? outcome?.place : commandPositions.get(input.id)
    if (position !== undefined) entries.push({ position, operation: toModelOperation(operation) })
  }

  entries.sort((a, b) => a.position - b.position || a.operation.invokedAt - b.operation.invokedAt)
  return entries.map(({ operation }) => operation)
}

function toModelOperation({ client, input, invokedAt, outcome }: Recorded): ModelOperation {
  const modelInput = input.type === 'read' ? input : { ...input, value: input.id }
  const invocation = { client, input: modelInput, invokedAt: outcome?.invokedAt ?? invokedAt }
  if (outcome?.became !== 'ok') return { ...invocation, output: unknownOutput }

  return { ...invocation, output: outcome.value, returnedAt: outcome.returnedAt }
}
