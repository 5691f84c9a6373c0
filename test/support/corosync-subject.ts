// Runs the `Transport` contract tests against real Corosync. Each group member is a separate process
// (programs/transport.ts) on a cluster node.

import type { Member } from '@quorate/core'
import type { ContractCluster, ContractMember, TransportContractSubject } from '@quorate/core/contracts'
import type { TransportEvent } from '@quorate/core/ports'
import type { CpgTransportOptions } from '@quorate/cpg-transport'
import type { CorosyncCluster } from '@quorate/testkit'
import { Remote } from './remote.ts'
import { hangLimitMs } from './wait-until.ts'

/**
 * Processes that are not in any group, by node id. They are reused because starting one takes longer than
 * most tests.
 */
type IdleProcesses = Map<number, Remote<TransportEvent>[]>

/** A group member that runs in a separate process. */
class RemoteMember implements ContractMember {
  readonly self: Member
  readonly messageBytesMax: number
  readonly remote: Remote<TransportEvent>

  /** Earlier events in `remote.events` belong to previous uses of the process. */
  readonly #firstEventIndex: number

  #closed: Promise<void> | undefined

  constructor(remote: Remote<TransportEvent>, joined: JoinResult, firstEventIndex: number) {
    this.remote = remote
    this.self = joined.self
    this.messageBytesMax = joined.messageBytesMax
    this.#firstEventIndex = firstEventIndex
  }

  send(messages: readonly Uint8Array[]): Promise<number> {
    return this.remote.call('send', messages)
  }

  listAcceptedMistakes(group: string): Promise<readonly string[]> {
    return this.remote.call('listAcceptedMistakes', group)
  }

  async events(from: number): Promise<readonly TransportEvent[]> {
    return this.remote.events.slice(this.#firstEventIndex + from)
  }

  close(): Promise<void> {
    this.#closed ??= this.remote.call('close')
    return this.#closed
  }
}

interface JoinResult {
  readonly self: Member
  readonly messageBytesMax: number
}

const allNodes = [1, 2, 3]

/** Lets `transportContract` test the CPG transport. After each case, all nodes are in one ring again. */
export function corosyncSubject(
  cluster: () => CorosyncCluster,
  options: CpgTransportOptions = {},
): TransportContractSubject & { close(): Promise<void> } {
  const idle: IdleProcesses = new Map(allNodes.map((nodeid) => [nodeid, []]))

  return {
    abilities: ['partition', 'kill', 'restart'],
    waitMs: hangLimitMs,
    open: async (nodeCount) => new CaseCluster(cluster(), nodeCount, idle, options),
    /** Kills the processes that were kept for reuse. */
    async close() {
      const remotes = [...idle.values()].flat()
      await Promise.all(remotes.map((remote) => remote.kill()))
    },
  }
}

/** The cluster during one case of the contract. */
class CaseCluster implements ContractCluster {
  readonly nodes: readonly number[]
  readonly #cluster: CorosyncCluster
  readonly #idle: IdleProcesses
  readonly #options: CpgTransportOptions
  readonly #members = new Set<RemoteMember>()

  constructor(
    cluster: CorosyncCluster,
    nodeCount: number,
    idle: IdleProcesses,
    options: CpgTransportOptions,
  ) {
    this.nodes = allNodes.slice(0, nodeCount)
    this.#cluster = cluster
    this.#idle = idle
    this.#options = options
  }

  async join(nodeid: number, group: string): Promise<ContractMember> {
    const idle = this.#idle.get(nodeid)
    const remote =
      idle?.pop() ?? (await Remote.start<TransportEvent>(this.#cluster.node(nodeid), 'transport'))
    const firstEventIndex = remote.events.length

    try {
      const joined = await remote.call<JoinResult>('join', group, this.#options)
      const member = new RemoteMember(remote, joined, firstEventIndex)
      this.#members.add(member)
      return member
    } catch (error) {
      idle?.push(remote)
      throw error
    }
  }

  partition(components: readonly (readonly number[])[]): Promise<void> {
    const unusedNodes = allNodes.slice(this.nodes.length).map((nodeid) => [nodeid])
    return this.#cluster.partition([...components, ...unusedNodes])
  }

  heal(): Promise<void> {
    return this.#cluster.heal()
  }

  async kill(member: ContractMember): Promise<void> {
    this.#members.delete(member as RemoteMember)
    await (member as RemoteMember).remote.kill()
  }

  stopDaemon(nodeid: number): Promise<void> {
    return this.#cluster.node(nodeid).daemon.kill('SIGKILL')
  }

  startDaemon(nodeid: number): Promise<void> {
    return this.#cluster.node(nodeid).daemon.start()
  }

  /** Restores the cluster, and keeps the processes for later cases. */
  async close(): Promise<void> {
    for (const member of this.#members) {
      await member.close()
      this.#idle.get(member.self.nodeid)?.push(member.remote)
    }

    await this.#cluster.heal()
    for (const node of this.#cluster.nodes) {
      if (!node.daemon.running) await node.daemon.start()
    }
    await this.#cluster.waitForRing(allNodes)
  }
}
