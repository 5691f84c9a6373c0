// Checks that a replica which knows that the states differ accepts no further command or linearizable read,
// and proposes no tick (R13.9). A replica knows this from its notice `states-differ` until `halt-ended`.

import type { Output, State } from '@quorate/core/internal/simulation'
import type { Step } from '../step.ts'
import { Violation } from '../violation.ts'

export class Halts {
  /** Keyed by the engine's state, because a new process knows only of a halt that reached the disk. */
  readonly #halted = new WeakSet<State>()

  isHalted(state: State): boolean {
    return this.#halted.has(state)
  }

  /** Records that this new process must know of its predecessor's halt (R13.11). */
  onRestarted(state: State): void {
    this.#halted.add(state)
  }

  onStep({ nodeid, state, outputs }: Step): void {
    for (const output of outputs) {
      if (output.type === 'notice') {
        if (output.notice.notice === 'states-differ') this.#halted.add(state)
        if (output.notice.notice === 'halt-ended') this.#halted.delete(state)
        continue
      }

      const action = describeForbidden(output)
      if (action !== null) this.check(nodeid, state, action)
    }
  }

  /** @throws {Violation} if the replica is halted */
  check(nodeid: number, state: State, action: string): void {
    if (this.isHalted(state)) {
      throw new Violation('R13.9', `node ${nodeid} ${action}, although it knows that the states differ`)
    }
  }
}

/** Returns what an output does if a halt forbids that, and otherwise `null`. */
function describeForbidden(output: Output): string | null {
  if (output.type === 'numbered') return 'sends a new command'
  if (output.type === 'readable') return 'serves a read'
  if (output.type !== 'send' || output.message.type !== 'propose') return null

  const { type } = output.message.body
  return type === 'tick' || type === 'clock' ? `proposes a ${type.toUpperCase()}` : null
}
