// Simulates clients outside the group, which identify commands by a client id and sequence number (R10.12).
//
// Their connections can break before, during or after a commit, so they retry each command through any
// replica, and stale copies may arrive at any later time. The group must still apply each command at most
// once (I5).

import type { Context } from '@quorate/core'
import { type KeyedInput, keyedCommand } from '@quorate/core/internal/simulation'
import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { SubmitResult } from './open-requests.ts'
import type { Replica } from './replica.ts'
import { Violation } from './violation.ts'

export interface RemoteCommand {
  readonly client: string
  readonly sequence: number

  /** The command's deadline, in cluster time. */
  readonly notAfterMs: number
}

interface ClientRecord {
  /** Sequence numbers of the client's commands, in the order in which they were applied. */
  sequences: readonly number[]

  /** Cluster time until which the group must remember the client. */
  keptUntilMs: number
}

/** The test machine's own record of each client, against which the group's deduplication is checked. */
export type RemoteState = Record<string, ClientRecord>

/** The group remembers a client for this long after the latest deadline of its commands (R10.12). */
const graceMs = 10_000

const clientIds = ['a', 'b']

/** The time phase idles for a minute, during which some of these TTLs expire and others must not. */
const ttlsMs = [100, 5_000, 5_000, 5_000, 3_600_000]

const abandonCommandOneIn = 8
const staleCopyOneIn = 4
const lostResponseOneIn = 3
const finalCopyCount = 8

/** The machine's `remote` reducer. It emits an event for a command that the group should have dropped. */
export function applyRemote(
  records: RemoteState,
  { client, sequence, notAfterMs }: RemoteCommand,
  context: Context,
): number {
  const { sequences = [], keptUntilMs = 0 } = records[client] ?? {}

  const isRemembered = context.now <= keptUntilMs
  const isOutOfOrder = isRemembered && sequence < (sequences.at(-1) ?? 0)
  if (sequences.includes(sequence) || isOutOfOrder) {
    context.emit({ what: 'repeated', key: `${client}.${sequence}` })
  }

  records[client] = {
    sequences: [...sequences, sequence],
    keptUntilMs: Math.max(keptUntilMs, notAfterMs + graceMs),
  }
  return sequence
}

export class RemoteClients {
  readonly #group: Group
  readonly #random: Random
  readonly #allCommands: RemoteCommand[] = []

  /** The command that each client keeps retrying until it gets a response. */
  readonly #pendingByClient = new Map<string, RemoteCommand>()

  #hasSentFinalCopies = false
  #finalResponseCount = 0

  constructor(group: Group, random: Random) {
    this.#group = group
    this.#random = random
  }

  /** Submits a new command, a retry or a stale copy through this replica. */
  act(replica: Replica): void {
    const random = this.#random
    const client = random.pick(clientIds)

    let pending = this.#pendingByClient.get(client)
    if (pending === undefined || random.oneIn(abandonCommandOneIn)) {
      pending = this.#startCommand(client, replica)
    }

    const command = random.oneIn(staleCopyOneIn) ? random.pick(this.#allCommands) : pending
    const isResponseLost = random.oneIn(lostResponseOneIn)

    this.#submit(replica, command, () => {
      const isAwaited = this.#pendingByClient.get(command.client) === command
      if (isAwaited && !isResponseLost) this.#pendingByClient.delete(command.client)
    })
  }

  /**
   * Called repeatedly at the end of a run. The first call sends a last batch of stale copies. Returns true
   * once all of them have a response, or if none can be sent.
   */
  finish(): boolean {
    if (this.#hasSentFinalCopies) return this.#finalResponseCount === finalCopyCount

    const { world } = this.#group
    const replica = this.#group
      .listReplicas()
      .find(({ nodeid, state }) => state.active && world.isRunning(nodeid))
    if (replica === undefined || this.#allCommands.length === 0) return true

    this.#sendFinalCopies(replica)
    return false
  }

  #startCommand(client: string, replica: Replica): RemoteCommand {
    const notAfterMs = replica.loop.replicated.timeMs + this.#random.pick(ttlsMs)
    const command = { client, sequence: this.#allCommands.length + 1, notAfterMs }

    this.#allCommands.push(command)
    this.#pendingByClient.set(client, command)
    return command
  }

  #sendFinalCopies(replica: Replica): void {
    this.#hasSentFinalCopies = true

    for (let count = 0; count < finalCopyCount; count++) {
      this.#submit(replica, this.#random.pick(this.#allCommands), () => {
        this.#finalResponseCount += 1
      })
    }
    replica.settle()
  }

  #submit(replica: Replica, command: RemoteCommand, onResponse: () => void): void {
    replica.submit(keyedCommand, [{ input: toKeyedInput(command) }], (outcome) => {
      this.#checkOutcome(command, outcome)
      onResponse()
    })
  }

  #checkOutcome({ client, sequence }: RemoteCommand, outcome: SubmitResult): void {
    if (outcome.type === 'unknown') return

    if (outcome.type === 'rejected') {
      this.#group.census.count('remote command: late copy rejected')
    } else if (outcome.type === 'result' && outcome.result === sequence) {
      this.#group.census.count('remote command: result')
    } else {
      throw new Violation(
        'I5',
        `remote command ${client}.${sequence} has the outcome ${JSON.stringify(outcome)}`,
      )
    }
  }
}

/** Wraps a command in the envelope that the group deduplicates, with the client id as its idempotency key. */
function toKeyedInput(command: RemoteCommand): KeyedInput {
  const keyOwner = 'remote'
  const digest = 0
  const reducer = 'remote'
  const retryOn = null

  return [keyOwner, command.client, command.notAfterMs, digest, reducer, command, retryOn, command.sequence]
}
