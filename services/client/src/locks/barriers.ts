// Barriers and countdowns: clients that wait for each other.

import { encodeName } from '../base/encode.ts'
import { resultOf } from '../base/errors.ts'
import { askOnce } from '../base/exactly-once.ts'
import type { Nodes } from '../base/nodes.ts'
import { randomId } from '../base/random-id.ts'
import { type Commands, Either, holdMs } from './commands.ts'

export interface ArriveOptions {
  /** Ends the wait. The call then throws the signal's reason, and the arrival no longer counts. */
  readonly signal?: AbortSignal
}

/** Waits at a barrier until `parties` have arrived. */
export async function arrive(
  commands: Commands,
  id: string,
  { barrier, parties }: { readonly barrier: string; readonly parties: number },
  { signal }: ArriveOptions,
): Promise<void> {
  const { session } = commands
  const path = `/barriers/${encodeName('barrier', barrier)}/arrivals`
  using either = signal && new Either(commands.lease.signal, signal)
  const patience = commands.patience(either?.signal)
  try {
    let isOpen = false
    while (!isOpen)
      ({ isOpen } = await commands.send<{ isOpen: boolean }>(
        () => ({ method: 'POST', path, body: { session, id, parties }, holdMs }),
        patience,
      ))
  } finally {
    await commands.withdraw(`${path}/${encodeURIComponent(session)}/${id}`)
  }
}

export interface WaitOptions {
  /** Ends the wait. The call then throws the signal's reason. */
  readonly signal?: AbortSignal
}

interface Left {
  readonly left: number
}

interface Status extends Left {
  /** Differs from the ids of later countdowns with the same name. `null` if there is no countdown. */
  readonly id: number | null
}

/**
 * Lets clients wait until a given number of parties has counted down. The countdown then opens: all waits end, and the
 * service deletes the countdown, so its name can be used again. A countdown belongs to no session, so it remains if the
 * client that began it exits. Each method can throw the errors that `LockClient` lists for all its methods.
 */
export class Countdown {
  readonly #nodes: Nodes
  readonly #path: string

  constructor(nodes: Nodes, name: string) {
    this.#nodes = nodes
    this.#path = `/countdowns/${encodeName('countdown', name)}`
  }

  /**
   * Begins the countdown, unless it exists. Returns how many parties still have to count down.
   *
   * @throws {ServiceError} `parties-differ`: the countdown exists with another count
   */
  async begin(count: number): Promise<number> {
    return resultOf<Left>(await askOnce(this.#nodes, { method: 'PUT', path: this.#path, body: { count } }))
      .left
  }

  /**
   * Counts down by one. Returns how many parties still have to count down; 0 if the countdown does not exist.
   *
   * @param party name of the party. Further calls with the same name have no effect. Default: a new name for each call
   */
  async countDown(party: string = randomId()): Promise<number> {
    const request = { method: 'POST', path: `${this.#path}/parties`, body: { party } } as const
    return resultOf<Left>(await askOnce(this.#nodes, request)).left
  }

  /** Opens the countdown although parties are missing, for example because they will never come. */
  async open(): Promise<void> {
    resultOf(await askOnce(this.#nodes, { method: 'DELETE', path: this.#path }))
  }

  /** Waits until the countdown opens. Returns at once if it does not exist: it is already open, or was never begun. */
  async wait({ signal }: WaitOptions = {}): Promise<void> {
    const patience = { signal, untilMs: Number.POSITIVE_INFINITY }
    for (let path = this.#path; ; ) {
      const answer = await this.#nodes.ask(() => ({ method: 'GET', path, holdMs }), patience)
      const { left, id } = resultOf<Status>(answer)
      if (left === 0) return
      path = `${this.#path}?id=${id}`
    }
  }
}
