// Checks what a recovery does to the old group (I13). A replica that has heard of a later group commits
// nothing more, and no replica gives up committed entries unless an operator resets it.

import { replaces, type State, type StoreId } from '@quorate/core/internal/simulation'
import type { Step } from '../step.ts'
import { Violation } from '../violation.ts'

interface Retirement {
  /** The replica's commit index when it heard of the later group. */
  readonly commit: number

  /** The token of its first write since then, if it has started one. */
  token: number | null
}

export class Retirements {
  readonly #byProcess = new WeakMap<State, Retirement>()

  /** The stores that have completed a write since their replica heard of a later group. */
  readonly #retiredStores = new Set<StoreId>()

  onStart(state: State): void {
    if (this.#retiredStores.has(state.storeId)) {
      this.#byProcess.set(state, { commit: state.commit, token: null })
    }
  }

  onStep(step: Step): void {
    const { nodeid, before, input, state, outputs } = step

    if (before.certain > 0 && outputs.some(({ type }) => type === 'archive')) {
      throw new Violation('I13', `node ${nodeid} has given up its log, which reached index ${before.certain}`)
    }

    const retirement = this.#byProcess.get(state) ?? this.#retireIfInformed(step)
    if (retirement === undefined) return

    if (state.commit > retirement.commit || state.active) {
      throw new Violation('I13', `node ${nodeid} continues its group, although it has heard of a later one`)
    }

    if (input.type === 'stored' && retirement.token !== null && input.token >= retirement.token) {
      this.#retiredStores.add(state.storeId)
    }
    retirement.token ??= outputs.find((output) => output.type === 'persist')?.token ?? null
  }

  #retireIfInformed({ before, input, state }: Step): Retirement | undefined {
    if (input.type !== 'message') return undefined

    const { message } = input.received
    if (!('group' in message) || !replaces(message.group, before.group)) return undefined

    const retirement = { commit: state.commit, token: null }
    this.#byProcess.set(state, retirement)
    return retirement
  }
}
