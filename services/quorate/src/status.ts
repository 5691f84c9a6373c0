// The client of the commands that concern the whole group.

import type { ClientOptions, DrainResponse, Status, VotersResponse } from '@quorate/client'
import { Nodes, resultOf } from '@quorate/client/base'

/** The body of POST /voters. */
export interface VotersRequest {
  readonly add: readonly number[]
  readonly remove: readonly number[]
  readonly dryRun: boolean
}

/** A change of the voters takes two rounds, which can last some seconds if a node has just died. */
const changeMs = 30_000

/** Asks about the group itself, and not about one of its services. */
export class GroupClient {
  readonly nodes: Nodes

  constructor({ urls, ...options }: ClientOptions) {
    this.nodes = new Nodes(urls, options)
  }

  async status(): Promise<Status> {
    return resultOf(await this.nodes.ask(() => ({ method: 'GET', path: '/status' })))
  }

  /** `PUT` drains a node, `DELETE` resumes it, and `GET` changes nothing. */
  async drain(method: 'GET' | 'PUT' | 'DELETE', nodeid: string): Promise<DrainResponse> {
    return resultOf(await this.nodes.ask(() => ({ method, path: `/drains/${nodeid}` })))
  }

  async changeVoters(body: VotersRequest): Promise<VotersResponse> {
    return resultOf(
      await this.nodes.ask(() => ({ method: 'POST', path: '/voters', body, responseTimeoutMs: changeMs })),
    )
  }

  async close(): Promise<void> {
    this.nodes.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
