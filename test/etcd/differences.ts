// Compares two transcripts of the same random requests (see play.ts): "theirs" from a real etcd, and "ours"
// from our store. The responses must be equal, apart from a few known differences.

import { isDeepStrictEqual } from 'node:util'
import { MemoryNetwork } from '@quorate/core'
import { openNode } from '@quorate/server'
import { storeService } from '@quorate/store'
import type { Root } from 'protobufjs'
import { hangLimitMs } from '../support/wait-until.ts'
import { type Exchange, play } from './play.ts'

/** Number of earlier exchanges to show along with an unknown difference. */
const contextLength = 2

/** Starts our store as a single in-memory node. */
export async function startOurs(): Promise<{ readonly url: string } & AsyncDisposable> {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const options = { group: 'g', transport, voters: [1], insecure: true, limits: { deadlineMs: hangLimitMs } }
  const node = await openNode(storeService, options)

  await node.replica.ready()
  return { url: await node.listen(0), [Symbol.asyncDispose]: () => node.close() }
}

/** Plays a seed against a fresh instance of our store, and returns the transcript. */
export async function playOurs(root: Root, seed: number, count: number): Promise<Exchange[]> {
  await using ours = await startOurs()
  return await play(ours.url, root, seed, count)
}

interface KnownDifference {
  readonly description: string
  matches(theirs: Exchange, ours: Exchange): boolean
}

/** The store's README lists these differences too. */
const knownDifferences: readonly KnownDifference[] = [
  {
    description: 'gateway errors have an additional `error` field',
    matches(theirs, ours) {
      if (theirs.via !== 'gateway') return false

      const { error, ...otherFields } = ours.response
      return error === otherFields['message'] && isDeepStrictEqual(theirs.response, otherFields)
    },
  },
  {
    description: 'a Put that lacks both its lease and the key whose value it keeps reports the key',
    matches(theirs, ours) {
      if (theirs.method !== 'KV/Put') return false
      return failedWith(theirs, /lease not found/) && failedWith(ours, /key not found/)
    },
  },
  {
    description: 'a range with a sort target and a limit, but no order, is sorted before it is truncated',
    matches(theirs, ours) {
      const { sort_target, sort_order, limit } = theirs.request
      if (!sort_target || !limit || sort_order) return false

      return isDeepStrictEqual(withKeyCountOnly(theirs), withKeyCountOnly(ours))
    },
  },
  {
    description: 'a negative revision means the current one, even in a transaction',
    matches(theirs, ours) {
      const revision = theirs.request['success']?.[0]?.request_range?.revision
      return revision === '-1' && failedWith(theirs, /compacted/) && ours.response['succeeded']
    },
  },
  {
    description: 'revision 0 always counts as compacted',
    matches(theirs, ours) {
      const compactsZero = theirs.method === 'KV/Compact' && theirs.request['revision'] === '0'
      return compactsZero && theirs.response['header'] && failedWith(ours, /compacted/)
    },
  },
]

function failedWith({ response }: Exchange, pattern: RegExp): boolean {
  return pattern.test(response['message'] ?? response['error'] ?? '')
}

/** Returns a range response with its key-value pairs replaced by their number. */
function withKeyCountOnly({ response }: Exchange): object {
  return { ...response, kvs: response['kvs']?.length }
}

/**
 * Counts how often each known difference occurs.
 *
 * @throws {Error} on any other difference. The message shows it along with the preceding requests
 */
export function countDifferences(
  theirs: readonly Exchange[],
  ours: readonly Exchange[],
): Record<string, number> {
  const counts: Record<string, number> = {}

  for (const [index, expected] of theirs.entries()) {
    const actual = ours[index]
    if (isDeepStrictEqual(expected, actual)) continue

    const known = actual && knownDifferences.find(({ matches }) => matches(expected, actual))
    if (known === undefined) throw new Error(describeDifference(theirs, ours, index))

    counts[known.description] = (counts[known.description] ?? 0) + 1
  }

  return counts
}

function describeDifference(theirs: readonly Exchange[], ours: readonly Exchange[], index: number): string {
  const context = theirs.slice(Math.max(0, index - contextLength), index)
  const lines = [...context, theirs[index], ours[index]].map((exchange) => JSON.stringify(exchange))
  return `Request ${index} differs. The last two lines are from etcd and from us:\n${lines.join('\n')}`
}
