// Replicas whose disks survive a crash. Each is a separate process that runs programs/disk-replica.ts.

import type { Obstacle, QuorumPolicy, Role, Warning } from '@quorate/core'
import type { ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { failureOf } from './programs/cpg-client.ts'
import { Remote } from './remote.ts'
import { hangLimitMs, waitUntil } from './wait-until.ts'

export interface StatusSummary {
  readonly primary: boolean
  readonly members: readonly number[]
  readonly obstacle: Obstacle | null
  readonly role: Role
  readonly voters: readonly number[]
}

/**
 * Deadline of a write that must fail, because the replica must not form a group. It is long enough that the
 * write would succeed if the replica wrongly formed a group, even if several coordinators had to try.
 */
const failingWriteDeadlineMs = 1500

export class DiskReplica {
  readonly remote: Remote<Warning>
  readonly #node: ClusterNode
  readonly #policy: QuorumPolicy

  private constructor(remote: Remote<Warning>, node: ClusterNode, policy: QuorumPolicy) {
    this.remote = remote
    this.#node = node
    this.#policy = policy
  }

  static async start(node: ClusterNode, policy: QuorumPolicy): Promise<DiskReplica> {
    const remote = await Remote.start<Warning>(node, 'disk-replica')
    const replica = new DiskReplica(remote, node, policy)
    await replica.open()
    return replica
  }

  get nodeid(): number {
    return this.#node.id
  }

  /** Opens the replica from the current contents of its disk. */
  open(): Promise<void> {
    return this.remote.call('open', 'words', this.#policy)
  }

  /** Crashes the replica as a power failure would, but leaves its daemon running. */
  crash(): Promise<void> {
    return this.remote.call('crash')
  }

  /** Kills both the replica and its daemon, as a fencing device would. */
  async powerOff(): Promise<void> {
    await this.#node.daemon.kill('SIGKILL')
    await this.crash()
  }

  async powerOn(): Promise<void> {
    await this.#node.daemon.start()
    await this.open()
  }

  /** Waits until the replica is primary and, if it is a returning voter, has its vote back. */
  ready(): Promise<void> {
    return this.remote.call('untilReady', hangLimitMs)
  }

  add(word: string, deadlineMs: number = hangLimitMs): Promise<void> {
    return this.remote.call('add', word, deadlineMs)
  }

  read(): Promise<string> {
    return this.remote.call('read', hangLimitMs)
  }

  reportFenced(nodeid: number): Promise<void> {
    return this.remote.call('reportFenced', nodeid)
  }

  status(): Promise<StatusSummary> {
    return this.remote.call('status')
  }

  /** Waits for a view of these members. Returns the error codes with which a write and a read then fail. */
  async refusalsIn(members: readonly number[]): Promise<(string | undefined)[]> {
    await this.until(`in a view of ${members}`, (status) => status.members.join() === members.join())

    const calls = [this.add('refused', failingWriteDeadlineMs), this.remote.call('read', hangLimitMs)]
    const failures = await Promise.all(calls.map(failureOf))
    return failures.map(({ code }) => code)
  }

  /** Waits until the replica takes part in a group of exactly these members. */
  waitForGroup(members: readonly number[]): Promise<StatusSummary> {
    const description = `primary with ${members}`
    return this.until(description, (status) => status.primary && status.members.join() === members.join())
  }

  /** Waits until a status meets `condition`. `description` completes the error message "Node 1 is not …". */
  async until(description: string, condition: (status: StatusSummary) => boolean): Promise<StatusSummary> {
    return waitUntil(
      async () => {
        const status = await this.status()
        return condition(status) && status
      },
      async () => `Node ${this.nodeid} is not ${description}: ${JSON.stringify(await this.status())}`,
    )
  }
}

/** Waits until Corosync on the node reports exactly these members and this value of `quorate`. */
export async function untilQuorate(
  cluster: CorosyncCluster,
  nodeid: number,
  members: readonly number[],
  quorate: boolean,
): Promise<void> {
  const node = cluster.node(nodeid)
  await waitUntil(
    async () => {
      const status = await node.status()
      return status?.members.join() === members.join() && status.quorate === quorate
    },
    async () => `Corosync on node ${nodeid} reports ${JSON.stringify(await node.status())}`,
  )
}
