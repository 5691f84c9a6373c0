// The test suite for implementations of the transport port. docs/internals/transport.md shows how to run it.

import type { Member, Transport, TransportEvent } from '../ports/transport.ts'
import { listAcceptedMistakes } from './transport-arguments.ts'
import {
  killScenes,
  membershipScenes,
  orderScenes,
  partitionScenes,
  restartScenes,
} from './transport-cases.ts'
import { play } from './transport-stage.ts'

/**
 * Returns the tests of the guarantees in {@link Transport}, for any test framework. Each test opens a cluster
 * of three nodes, and finally checks the events of all members. A failure also shows the last events of each
 * member.
 *
 * ```ts
 * for (const { name, run } of transportContract(subject)) test(name, run)
 * ```
 */
export function transportContract(subject: TransportContractSubject): ContractCase[] {
  const scenes = {
    ...orderScenes,
    ...membershipScenes,
    ...(subject.abilities.includes('kill') && killScenes),
    ...(subject.abilities.includes('partition') && partitionScenes),
    ...(subject.abilities.includes('restart') && restartScenes),
  }
  return Object.entries(scenes).map(([name, scene]) => ({ name, run: () => play(subject, scene) }))
}

/**
 * The membership of one process in one group. The process may run elsewhere, so all methods are asynchronous.
 */
export interface ContractMember {
  /** `Channel.self` right after the join. Later `up` events do not change this field. */
  readonly self: Member
  readonly messageBytesMax: number
  /**
   * Sends the messages in order, without a pause, until one is rejected. Returns how many were accepted.
   *
   * @throws what `Channel.send` throws, with the same `name`
   */
  send(messages: readonly Uint8Array[]): Promise<number>
  /** Returns the result of `listAcceptedMistakes` for this member's transport, in its process. */
  listAcceptedMistakes(group: string): Promise<readonly string[]>
  /** Returns all events since the join, except the first `from` ones. It also works after `close`. */
  events(from: number): Promise<readonly TransportEvent[]>
  close(): Promise<void>
}

/** A cluster whose nodes reach each other, with a transport on each. */
export interface ContractCluster {
  readonly nodes: readonly number[]
  /** Joins as a new process, which may be simulated. Fails with the errors of `Transport.join`. */
  join(nodeid: number, group: string): Promise<ContractMember>
  /** Frees everything, or restores the cluster for the next test. */
  close(): Promise<void>
  /** Divides the network. Each node is in exactly one component. */
  readonly partition?: (components: readonly (readonly number[])[]) => Promise<void>
  readonly heal?: () => Promise<void>
  /** Ends a member's process without calling `close`. */
  readonly kill?: (member: ContractMember) => Promise<void>
  /** Ends the daemon of a node. The node's other processes continue. */
  readonly stopDaemon?: (nodeid: number) => Promise<void>
  readonly startDaemon?: (nodeid: number) => Promise<void>
}

/**
 * Abilities of a cluster besides joining, sending and closing. Tests that need a missing ability are left
 * out.
 */
export type ContractAbility = 'partition' | 'kill' | 'restart'

/** The implementation to test. */
export interface TransportContractSubject {
  readonly abilities: readonly ContractAbility[]
  /** Longest wait for anything, in milliseconds. Default: 60,000, which is only meant to detect hangs. */
  readonly waitMs?: number
  /**
   * Opens a cluster of `count` nodes with one vote each. Tests run one at a time, and each uses its own
   * groups.
   */
  open(count: number): Promise<ContractCluster>
}

/** One test, for any test framework. It fails by rejecting. */
export interface ContractCase {
  readonly name: string
  run(): Promise<void>
}

/** Joins a group in this process, for clusters whose nodes all live in one process. */
export async function joinAsContractMember(transport: Transport, group: string): Promise<ContractMember> {
  const events: TransportEvent[] = []
  const channel = await transport.join(group, (event) => events.push(event))
  return {
    self: channel.self,
    messageBytesMax: channel.messageBytesMax,
    send: async (messages) => {
      const rejected = messages.findIndex((bytes) => !channel.send(bytes))
      return rejected === -1 ? messages.length : rejected
    },
    listAcceptedMistakes: (other) => listAcceptedMistakes(transport, other),
    events: async (from) => events.slice(from),
    close: () => channel.close(),
  }
}
