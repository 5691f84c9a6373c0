// Sends the requests of a user's clients to the replicas, and records them together with their responses.
//
// The history is checked for linearizability (I6) in two parts. Whenever a response arrives, its request must
// have seen everything that was confirmed before it started. At the end of the run, the user's model must
// accept all operations in log order. Because the log gives us that order, we need not search for one.

import { type Caller, QuorateError, type Rejection } from '@quorate/core'
import {
  type Incarnation,
  type Index,
  type InputVariant,
  type MachineView,
  withCaller,
} from '@quorate/core/internal/simulation'
import { type RecordedOperation, unknownOutput } from '../../checker/history.ts'
import { violationInOrder } from '../../checker/known-order.ts'
import type { CommandCounts } from '../command-counts.ts'
import type { Rejected, SimulatedInput, SimulatedModel } from './clients.ts'
import type { Group } from './group.ts'
import type { AppliedCommands } from './invariants/responses.ts'
import { type AppliedEntry, isMachineResponse, type MachineResponse } from './observed-state.ts'
import type { SubmittedCommand } from './open-requests.ts'
import type { Replica } from './replica.ts'
import { Violation } from './violation.ts'

/** The client that makes a request. */
export interface Requester {
  /** The version of the machine for which the client was written. */
  readonly view: MachineView

  /** Prefix for the names under which its commands are counted, such as `previous.`. */
  readonly path: string

  readonly caller?: Caller
}

export type OnResponse = (response: { readonly result: unknown } | { readonly rejection: Rejection }) => void

type Operation = RecordedOperation<SimulatedInput, unknown>
type Invocation = Pick<Operation, 'client' | 'input' | 'invokedAt'>

interface RecordedCommand {
  readonly origin: Incarnation
  readonly submitted: SubmittedCommand

  /** Has an unknown output until the response arrives. */
  operation: Operation
}

interface OrderedOperation {
  readonly index: Index

  /** Orders the operations at one log index: commands by their number, followed by all reads. */
  readonly rank: number

  readonly operation: Operation
}

const readRank = Number.MAX_SAFE_INTEGER

export class ClientHistory {
  readonly #group: Group
  readonly #commands: RecordedCommand[] = []

  /** Completed reads, in the order of their responses. */
  readonly #reads: OrderedOperation[] = []

  readonly #counts: Record<string, { submitted: number; succeeded: number }> = Object.create(null)

  constructor(group: Group) {
    this.#group = group
  }

  /** Each version has its own counts, so that the successes of one cannot hide the failures of another. */
  get counts(): CommandCounts {
    return this.#counts
  }

  submit(requester: Requester, replica: Replica, name: string, input: unknown, onResponse: OnResponse): void {
    const { view, path, caller } = requester
    const { census } = this.#group

    const counter = this.#counts[path + name] ?? { submitted: 0, succeeded: 0 }
    this.#counts[path + name] = counter
    counter.submitted += 1

    const variants = parseInput(view, replica, name, input)
    if (variants === undefined) {
      census.count('rejected for its version')
      return
    }

    const request: SimulatedInput = caller ? { command: name, input, caller } : { command: name, input }
    const invocation = this.#startOperation(view, replica, request)
    const origin = replica.state.self.incarnation

    const submitted = replica.submit(...withCaller(name, variants, caller), (outcome) => {
      if (!isMachineResponse(outcome)) {
        census.count(outcome.type === 'other-version' ? 'rejected for its version' : 'outcome unknown')
        return
      }

      if (outcome.type === 'result') counter.succeeded += 1
      this.#completeCommand(replica, command, outcome)
      onResponse(outcome)
    })

    const command: RecordedCommand = {
      origin,
      submitted,
      operation: { ...invocation, output: unknownOutput },
    }
    this.#commands.push(command)
  }

  read(
    { view }: Requester,
    replica: Replica,
    name: string,
    select: (state: unknown) => unknown,
    onResponse: OnResponse,
  ): void {
    const invocation = this.#startOperation(view, replica, { read: name })

    replica.read(() => {
      const { index, state, versions } = replica.loop.replicated
      if (!view.canShow(versions.machine)) {
        this.#group.census.count('rejected for its version')
        return
      }

      const returnedAt = this.#group.confirm(replica, 'read', index, invocation.invokedAt)
      const output = select(view.select(state, versions.machine))
      this.#reads.push({ index, rank: readRank, operation: { ...invocation, output, returnedAt } })
      onResponse({ result: output })
    })
  }

  /** Records the log index of each command in the entry. */
  onApplied(nodeid: number, { index, body, responses }: AppliedEntry): void {
    if (body.type !== 'commands') return

    for (const { number } of responses) {
      this.#appliedCommands.onApplied(nodeid, { origin: body.origin, place: number }, index)
    }
  }

  /** @throws {Violation} if the model does not allow the history */
  checkAgainst(model: SimulatedModel): void {
    const violation = violationInOrder(this.#listInLogOrder(), model)
    if (violation !== undefined) {
      throw new Violation('I6', `the model does not allow the history of the clients\n${violation}`)
    }
  }

  /** Leaves out the commands that no replica has applied. */
  #listInLogOrder(): Operation[] {
    const commands: OrderedOperation[] = []
    for (const { origin, submitted, operation } of this.#commands) {
      if (submitted.number === undefined) continue

      const index = this.#appliedCommands.indexOf({ origin, place: submitted.number })
      if (index !== undefined) commands.push({ index, rank: submitted.number, operation })
    }

    // The sort is stable, so reads of the same state stay in the order of their responses.
    const ordered = [...commands, ...this.#reads].sort((a, b) => a.index - b.index || a.rank - b.rank)
    return ordered.map(({ operation }) => operation)
  }

  #startOperation({ machine }: MachineView, { nodeid }: Replica, request: SimulatedInput): Invocation {
    const hasVersions = this.#group.builds.newest.previous !== undefined
    const input = hasVersions ? { ...request, version: machine.version } : request
    return { client: nodeid, input, invokedAt: this.#group.tick() }
  }

  #completeCommand(replica: Replica, command: RecordedCommand, response: MachineResponse): void {
    const { origin, operation } = command
    const { number } = response

    const index = this.#appliedCommands.indexOf({ origin, place: number })
    if (index === undefined) {
      throw new Violation('I5', `command ${origin}.${number} has a response, but no replica has applied it`)
    }

    const returnedAt = this.#group.confirm(replica, 'write', index, operation.invokedAt)
    if (response.type === 'rejected') this.#group.census.count('command rejected')
    command.operation = { ...operation, output: toOutput(response), returnedAt }
  }

  /** There is only one history, because no operator recovers the group in these runs. */
  get #appliedCommands(): AppliedCommands {
    return this.#group.invariants.histories.first.commands
  }
}

/** Returns `undefined` if the group has already switched to a version that rejects the command. */
function parseInput(
  view: MachineView,
  { loop }: Replica,
  name: string,
  input: unknown,
): readonly InputVariant[] | undefined {
  // The replica may lag behind the group.
  const isVersionCurrent = false

  try {
    return view.parse(name, input, loop.replicated.versions.machine, isVersionCurrent).variants
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'VersionTooNew') return undefined
    throw error
  }
}

function toOutput(response: MachineResponse): unknown {
  if (response.type === 'result') return response.result
  return { rejected: response.rejection.message } satisfies Rejected
}
