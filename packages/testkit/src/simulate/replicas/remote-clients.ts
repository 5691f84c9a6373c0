// Clients outside of the group, with client ids and sequence numbers (R10.12). Their connections break
// before, during and after a commit. So they repeat each command through any replica, and old copies arrive
// at any later time.

import type { Context } from '@quorate/core'
import { type KeyedInput, keyedCommand } from '@quorate/core/internal/simulation'
import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { Replica, SubmitResult } from './replica.ts'
import { Violation } from './violation.ts'

export interface RemoteCommand {
  readonly client: string
  readonly sequence: number
  readonly notAfterMs: number
}

/**
 * For each client, the numbers of its applied commands, and the cluster time until which the group keeps its
 * record.
 */
export type RemoteState = Record<string, { sequences: readonly number[]; keptUntilMs: number }>

/** A record outlives the latest deadline of its commands by this time (R10.12). */
const graceMs = 10_000

/**
 * The reducer `remote`. It reports a command that it gets twice, or after a later one that the group must
 * remember.
 */
export function applyRemote(
  applied: RemoteState,
  { client, sequence, notAfterMs }: RemoteCommand,
  context: Context,
): number {
  const { sequences = [], keptUntilMs = 0 } = applied[client] ?? {}
  const isKept = context.now <= keptUntilMs
  if (sequences.includes(sequence) || (isKept && sequence < (sequences.at(-1) ?? 0))) {
    context.emit({ what: 'repeated', key: `${client}.${sequence}` })
  }
  applied[client] = {
    sequences: [...sequences, sequence],
    keptUntilMs: Math.max(keptUntilMs, notAfterMs + graceMs),
  }
  return sequence
}

const clients = ['a', 'b']
/** The time phase idles for a minute, so some records expire in it, and others must not. */
const ttlsMs = [100, 5_000, 5_000, 5_000, 3_600_000]
const lateCopiesMax = 8

export class RemoteClients {
  readonly #group: Group
  readonly #random: Random
  readonly #sent: RemoteCommand[] = []
  /** The command for whose outcome each client waits. */
  readonly #open = new Map<string, RemoteCommand>()
  /** Number of the last copies that have no response yet; `null` before they are sent. */
  #lastCopies: number | null = null

  constructor(group: Group, random: Random) {
    this.#group = group
    this.#random = random
  }

  act(replica: Replica): void {
    const random = this.#random
    const client = random.pick(clients)
    if (!this.#open.has(client) || random.oneIn(8)) {
      const notAfterMs = replica.loop.replicated.timeMs + random.pick(ttlsMs)
      const command = { client, sequence: this.#sent.length + 1, notAfterMs }
      this.#sent.push(command)
      this.#open.set(client, command)
    }
    const command = random.oneIn(4) ? random.pick(this.#sent) : (this.#open.get(client) as RemoteCommand)
    const isResponseLost = random.oneIn(3)
    this.#submit(replica, command, () => {
      if (!isResponseLost && this.#open.get(command.client) === command) this.#open.delete(command.client)
    })
  }

  /** Sends old copies at the end of a run. Returns whether all have their responses. */
  sendLastCopies(): boolean {
    if (this.#lastCopies !== null) return this.#lastCopies === 0
    const { replicas, world } = this.#group
    const replica = [...replicas.values()].find(
      ({ nodeid, state }) => state.active && world.isRunning(nodeid),
    )
    if (replica === undefined || this.#sent.length === 0) return true
    this.#lastCopies = lateCopiesMax
    for (let count = 0; count < lateCopiesMax; count++) {
      this.#submit(replica, this.#random.pick(this.#sent), () => {
        this.#lastCopies = (this.#lastCopies as number) - 1
      })
    }
    replica.settle()
    return false
  }

  #submit(replica: Replica, command: RemoteCommand, done: () => void): void {
    const { client, sequence, notAfterMs } = command
    const input: KeyedInput = ['remote', client, notAfterMs, 0, 'remote', command, null, sequence]
    replica.submit(keyedCommand, [{ input }], (outcome) => {
      this.#check(command, outcome)
      done()
    })
  }

  #check({ client, sequence }: RemoteCommand, outcome: SubmitResult): void {
    const { census } = this.#group
    if (outcome.type === 'rejected') census.count('remote command: late copy rejected')
    else if (outcome.type === 'result' && outcome.result === sequence) census.count('remote command: result')
    else if (outcome.type !== 'unknown') {
      throw new Violation(
        'I5',
        `remote command ${client}.${sequence} has the outcome ${JSON.stringify(outcome)}`,
      )
    }
  }
}
