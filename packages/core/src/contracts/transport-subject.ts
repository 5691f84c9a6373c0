// The adapter that the author of a transport writes in order to run the contract tests in transport.ts. The
// *subject* opens *clusters*, on which the tests join *members* and inject faults.

import type { Member, TransportEvent } from '../ports/transport.ts'

/** One process's membership in one group. The process may run elsewhere, so all methods are asynchronous. */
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

  /** Returns all events since the join, starting at index `from`. This also works after `close`. */
  events(from: number): Promise<readonly TransportEvent[]>

  close(): Promise<void>
}

/** A cluster whose nodes reach each other, with a transport on each. */
export interface ContractCluster {
  readonly nodes: readonly number[]

  /** Joins as a new process, which may be simulated. Fails with the errors of `Transport.join`. */
  join(nodeid: number, group: string): Promise<ContractMember>

  /** Releases all resources, or restores the cluster for the next test. */
  close(): Promise<void>

  /** Divides the network. Each node is in exactly one component. */
  readonly partition?: (components: readonly (readonly number[])[]) => Promise<void>

  /** Undoes `partition`. */
  readonly heal?: () => Promise<void>

  /** Kills a member's process without calling `close`. */
  readonly kill?: (member: ContractMember) => Promise<void>

  /** Stops a node's daemon, while the node's other processes keep running. */
  readonly stopDaemon?: (nodeid: number) => Promise<void>

  readonly startDaemon?: (nodeid: number) => Promise<void>
}

/**
 * A kind of fault that a cluster can inject. Tests that need a missing ability are omitted.
 *
 * - `'partition'` requires the cluster's `partition` and `heal`.
 * - `'kill'` requires `kill`.
 * - `'restart'` requires `stopDaemon` and `startDaemon`.
 */
export type ContractAbility = 'partition' | 'kill' | 'restart'

/** The implementation to test. */
export interface TransportContractSubject {
  readonly abilities: readonly ContractAbility[]

  /** Timeout for each wait, in milliseconds. Default: 60,000, which is only meant to detect hangs. */
  readonly waitMs?: number

  /** Opens a cluster of `count` nodes with one vote each. Tests run serially, each with its own groups. */
  open(count: number): Promise<ContractCluster>
}
