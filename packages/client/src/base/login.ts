// The login of a connection. Each login has its own `Nodes`, and with them its own sockets, token and command
// numbers. A call keeps the `Nodes` with which it has started, so it cannot continue as another user. Only
// live values move to the next login.

import { ServiceError } from './errors.ts'
import type { Nodes, NodesOptions } from './nodes.ts'
import { LiveValues } from './streams/live.ts'

/**
 * An access token, or a function that returns one. `null` means signed out. With `undefined`, calls have no
 * token.
 */
export type TokenSource =
  | string
  | null
  | undefined
  | (() => string | null | undefined | Promise<string | null | undefined>)

type OpenNodes = (token: NodesOptions['token']) => Nodes

const loginEnded = (): ServiceError =>
  new ServiceError('login-ended', 'The login of this call has ended', { outcome: 'unapplied' })

const signedOut = (): ServiceError =>
  new ServiceError('unauthorized', 'The client is signed out. Log in with setToken', { outcome: 'unapplied' })

export class Login {
  readonly #openNodes: OpenNodes
  #nodes: Nodes
  #isClosed = false

  constructor(openNodes: OpenNodes, token: TokenSource) {
    this.#openNodes = openNodes
    this.#nodes = this.#open(token)
  }

  /** The nodes for a call that starts now. */
  get nodes(): Nodes {
    return this.#nodes
  }

  /** See `Connection.setToken`. */
  replace(token: TokenSource): void {
    if (this.#isClosed) return
    const previous = this.#nodes
    try {
      this.#nodes = this.#open(token)
    } catch (error) {
      // A malformed token must not leave the previous user logged in.
      this.#nodes = this.#open(null)
      throw error
    } finally {
      previous.end(loginEnded())
      LiveValues.of(previous).moveTo(this.#nodes)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#nodes.close()
  }

  #open(source: TokenSource): Nodes {
    const signOut = (): undefined => void nodes.end(signedOut())
    const nodes: Nodes = this.#openNodes(
      typeof source === 'function'
        ? async () => {
            const token = await source()
            return token === null ? signOut() : token
          }
        : (source ?? undefined),
    )
    if (source === null) signOut()
    return nodes
  }
}
