// Tracks which user a connection is logged in as.
//
// Each login gets a fresh `Nodes` instance, and with it separate sockets, credentials and sequence numbers. A
// call keeps the instance that it started with, so it can never continue as a different user. Only live
// values carry over to the next login.

import { ServiceError } from './errors.ts'
import type { Nodes, NodesOptions } from './nodes.ts'
import { LiveValues } from './streams/live-values.ts'

/**
 * An access token, or a function that returns one. `null` means signed out. With `undefined`, calls have no
 * token.
 */
export type TokenSource =
  string | null | undefined | (() => string | null | undefined | Promise<string | null | undefined>)

type OpenNodes = (token: NodesOptions['token']) => Nodes

const loginEndedError = (): ServiceError =>
  new ServiceError('login-ended', 'The login of this call has ended', { outcome: 'unapplied' })

const signedOutError = (): ServiceError =>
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

  /** Switches to a new login, and fails the open calls of the previous one (see `Connection.setToken`). */
  replace(token: TokenSource): void {
    if (this.#isClosed) return

    const previous = this.#nodes
    try {
      this.#nodes = this.#open(token)
    } catch (error) {
      // A rejected token must not leave the previous user logged in.
      this.#nodes = this.#open(null)
      throw error
    } finally {
      previous.end(loginEndedError())
      LiveValues.for(previous).moveTo(this.#nodes)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#nodes.close()
  }

  /** Opens the nodes for a login. Signing out closes them, so that all calls fail with `unauthorized`. */
  #open(source: TokenSource): Nodes {
    if (typeof source !== 'function') {
      const nodes = this.#openNodes(source ?? undefined)
      if (source === null) nodes.end(signedOutError())
      return nodes
    }

    const nodes: Nodes = this.#openNodes(async () => {
      const token = await source()
      if (token === null) nodes.end(signedOutError())
      return token ?? undefined
    })
    return nodes
  }
}
