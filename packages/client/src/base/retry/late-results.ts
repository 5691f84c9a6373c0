// A node that has fallen silent may only be slow. So its attempt continues while the call asks others (C3.5 of docs/calls.md).

import type { Attempt } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'
import { NoResponse } from '../channels/transport.ts'
import { hasResult } from '../errors.ts'
import type { NodeResponse } from '../request.ts'

/** A call keeps waiting for this many silent attempts. */
const silentMax = 4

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
    if (this.#attempts.push(attempt) > silentMax) this.#attempts.shift()?.abort('the call has moved on')
    void attempt.outcome.then((reply) => {
      if (!(reply instanceof NoResponse) && hasResult(reply)) this.#resolve({ node, attempt, reply })
    })
  }

  abort(): void {
    for (const attempt of this.#attempts) attempt.abort('the call has ended')
  }
}
