// The client that administration commands use to inspect and manage a group.

import type { AdminClient, ClientOptions, Status, VotersResponse } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'

export interface VotersRequest {
  readonly add: readonly number[]
  readonly remove: readonly number[]
  readonly dryRun: boolean
}

/** Changing the voters takes two protocol rounds, which can last several seconds if a node has just died. */
const voterChangeTimeoutMs = 30_000

/** Owns the connections to a group's nodes, and exposes the admin API that every service has. */
export class GroupClient {
  readonly nodes: Nodes
  readonly admin: AdminClient

  constructor({ urls, ...options }: ClientOptions) {
    this.nodes = new Nodes(urls, options)
    this.admin = connectAdmin(this.nodes)
  }

  status(): Promise<Status> {
    return this.admin.query.status()
  }

  /** Requests a change of voters. It is safe to repeat the request until the response has `isDone` set. */
  changeVoters(change: VotersRequest): Promise<VotersResponse> {
    return this.admin.submit.changeVoters(change, { responseTimeoutMs: voterChangeTimeoutMs })
  }

  async close(): Promise<void> {
    this.nodes.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
