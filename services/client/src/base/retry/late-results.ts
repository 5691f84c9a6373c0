// A node that goes silent may only be slow, so its attempt stays open while the call tries other nodes. If
// its result arrives after all, that completes the call (C3.5 in docs/internals/calls.md).

import type { Attempt } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'
import { NoResponse } from '../channels/transport.ts'
import { hasResult } from '../errors.ts'
import type { NodeResponse } from '../request.ts'

/** An attempt together with its response, or with the reason why it got none. */
export interface EndedAttempt {
  readonly node: Node
  readonly attempt: Attempt
  readonly reply: NodeResponse | NoResponse
}

/** The silent attempts of one request. */
export class LateResults {
  #resolve!: (ended: EndedAttempt) => void

  /** Resolves with the first silent attempt that succeeds. Late errors are ignored. */
  readonly firstSuccess: Promise<EndedAttempt> = new Promise((resolve) => {
    this.#resolve = resolve
  })

  readonly #attempts: Attempt[] = []

  add({ node, attempt }: EndedAttempt): void {
    this.#abortOverdue()
    this.#attempts.push(attempt)

    void attempt.outcome.then((reply) => {
      if (!(reply instanceof NoResponse) && hasResult(reply)) this.#resolve({ node, attempt, reply })
    })
  }

  abort(): void {
    for (const attempt of this.#attempts) attempt.abort('the call has ended')
  }

  /** Keeps a call without a deadline from accumulating attempts forever. The oldest attempt comes first. */
  #abortOverdue(): void {
    while (this.#attempts[0] !== undefined && isOverdue(this.#attempts[0])) {
      this.#attempts.shift()?.abort('the call has moved on')
    }
  }
}

function isOverdue({ sentAtMs, request, timeouts }: Attempt): boolean {
  const holdMs = request.call?.holdMs ?? 0
  return performance.now() > sentAtMs + holdMs + timeouts.limitMs
}
