// The options of a `MemoryNetwork`, with their defaults and validation.

import { inspect } from 'node:util'
import { checkChoice, failOnProblem, nodeListProblem, unknownName } from '../check-options.ts'
import { badOption } from '../errors.ts'

/** Options of a `MemoryNetwork`. The same options and calls always produce the same events. */
export interface MemoryNetworkOptions {
  /** Ids of the nodes, which are all connected at first. */
  readonly nodes: readonly number[]

  /** Number of votes by node id. Default: 1. */
  readonly votes?: Readonly<Record<number, number>>

  /**
   * Determines when the network makes progress:
   *
   * - `'automatic'` (default): the token makes one rotation in each turn of the event loop.
   * - `'manual'`: only `step` and `drain` deliver events.
   * - A function: it is called whenever a rotation is due, and decides when to call `rotate`.
   */
  readonly schedule?: 'automatic' | 'manual' | ((rotate: () => void) => void)

  /** Chooses one of `count` possible steps for `step`, by its zero-based index. Default: round robin. */
  readonly choose?: (count: number) => number

  /**
   * Maximum number of a channel's messages that may be waiting to be ordered. Once it is reached, `send`
   * returns false. Default: 1,024.
   */
  readonly queueMessagesMax?: number

  /** Size of the largest message in bytes. Default: 16 MiB. */
  readonly messageBytesMax?: number

  /**
   * Whether the quorum service reports on a new ring before or after the ring's view. With `'before'`, the
   * view itself says whether the ring is quorate. With `'after'` (default), that follows in a `quorum` event,
   * except in the first view after a join.
   */
  readonly quorum?: 'before' | 'after'

  /**
   * Maximum number of messages at the head of each node's queue that nodes from other rings miss when rings
   * merge. Default: 0.
   */
  readonly mergeLoss?: number
}

export interface ResolvedNetworkOptions extends Required<Omit<MemoryNetworkOptions, 'choose'>> {
  readonly choose: MemoryNetworkOptions['choose']
}

/**
 * Validates the options, and fills in the defaults.
 *
 * @throws {QuorateError} `BadOption` if an option is unknown or invalid
 */
export function resolveNetworkOptions(options: MemoryNetworkOptions): ResolvedNetworkOptions {
  if (typeof options !== 'object' || options === null) {
    badNetworkOption('options are missing; give at least { nodes: [1] }')
  }

  const {
    nodes,
    votes = {},
    schedule = 'automatic',
    choose,
    quorum = 'after',
    mergeLoss = 0,
    queueMessagesMax = 1024,
    messageBytesMax = 16 * 1024 * 1024,
  } = options
  const resolved = { nodes, votes, schedule, choose, quorum, mergeLoss, queueMessagesMax, messageBytesMax }

  failOnProblem('MemoryNetwork: ', unknownName(Object.keys(options), Object.keys(resolved), 'option '))
  checkValues(resolved)
  return resolved
}

function checkValues(options: ResolvedNetworkOptions): void {
  const { nodes, votes, schedule, quorum, choose } = options
  failOnProblem('MemoryNetwork: nodes ', nodeListProblem(nodes))

  if (typeof votes !== 'object' || votes === null) {
    badNetworkOption(`votes must be an object with a number for each node id (got ${inspect(votes)})`)
  }
  for (const [nodeid, count] of Object.entries(votes)) checkInteger(`votes[${nodeid}]`, count, { min: 0 })

  if (typeof schedule !== 'function') {
    checkChoice('MemoryNetwork: schedule', schedule, ['automatic', 'manual'])
  }
  checkChoice('MemoryNetwork: quorum', quorum, ['before', 'after'])
  if (choose !== undefined && typeof choose !== 'function') badNetworkOption('choose must be a function')

  checkInteger('queueMessagesMax', options.queueMessagesMax, { min: 1 })
  checkInteger('messageBytesMax', options.messageBytesMax, { min: 1 })
  checkInteger('mergeLoss', options.mergeLoss, { min: 0 })
}

export function checkInteger(name: string, value: number, { min }: { readonly min: number }): void {
  if (!Number.isSafeInteger(value) || value < min) {
    badNetworkOption(`${name} must be an integer of at least ${min} (got ${inspect(value)})`)
  }
}

function badNetworkOption(message: string): never {
  badOption(`MemoryNetwork: ${message}`)
}
