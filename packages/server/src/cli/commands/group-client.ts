// The client of the commands that concern the whole group.

import type { AdminClient, ClientOptions, Status, VotersResponse } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'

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
  readonly admin: AdminClient

  constructor({ urls, ...options }: ClientOptions) {
    this.nodes = new Nodes(urls, options)
    this.admin = connectAdmin(this.nodes)
  }

  status(): Promise<Status> {
    return this.admin.query.status()
  }

  changeVoters(change: VotersRequest): Promise<VotersResponse> {
    return this.admin.submit.changeVoters(change, { responseTimeoutMs: changeMs })
  }

  async close(): Promise<void> {
    this.nodes.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
