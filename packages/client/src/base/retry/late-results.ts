// A node that has fallen silent may only be slow. So its attempt continues while the call asks others (C3.5
// of docs/internals/calls.md).

import type { Attempt } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'
import { NoResponse } from '../channels/transport.ts'
import { hasResult } from '../errors.ts'
import type { NodeResponse } from '../request.ts'

export interface EndedAttempt {
  readonly node: Node
  readonly attempt: Attempt
  readonly reply: NodeResponse | NoResponse
}

/** The silent attempts of one request. */
export class LateResults {
  #resolve!: (ended: EndedAttempt) => void
  /** Resolves with the first of them that succeeds. */
  readonly first: Promise<EndedAttempt> = new Promise((resolve) => {
    this.#resolve = resolve
  })
  readonly #attempts: Attempt[] = []

  add({ node, attempt }: EndedAttempt): void {
    // A call without a deadline must not collect attempts for ever.
    while (this.#attempts[0] !== undefined && isOverdue(this.#attempts[0])) {
      this.#attempts.shift()?.abort('the call has moved on')
    }
    this.#attempts.push(attempt)
    void attempt.outcome.then((reply) => {
      if (!(reply instanceof NoResponse) && hasResult(reply)) this.#resolve({ node, attempt, reply })
    })
  }

  abort(): void {
    for (const attempt of this.#attempts) attempt.abort('the call has ended')
  }
}

const isOverdue = ({ sentAtMs, request, timeouts }: Attempt): boolean =>
  performance.now() > sentAtMs + (request.call?.holdMs ?? 0) + timeouts.limitMs
