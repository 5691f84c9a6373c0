// Compares our store with the transcript of a real etcd.

import { isDeepStrictEqual } from 'node:util'
import { MemoryNetwork } from '@quorate/core'
import { openNode } from '@quorate/server'
import { storeService } from '@quorate/store'
import type { Root } from 'protobufjs'
import { hangLimitMs } from '../support/wait-until.ts'
import { type Exchange, play } from './play.ts'

export async function startOurs(): Promise<{ readonly url: string } & AsyncDisposable> {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const options = { group: 'g', transport, voters: [1], insecure: true, limits: { deadlineMs: hangLimitMs } }
  const node = await openNode(storeService, options)
  await node.replica.ready()
  return { url: await node.listen(0), [Symbol.asyncDispose]: () => node.close() }
}

export async function playOurs(root: Root, seed: number, count: number): Promise<Exchange[]> {
  await using ours = await startOurs()
  return await play(ours.url, root, seed, count)
}

const errorOf = ({ response }: Exchange): string => response['message'] ?? response['error'] ?? ''

/** The known kinds of differences. The README of the store lists them. */
const known: Readonly<Record<string, (theirs: Exchange, ours: Exchange) => boolean>> = {
  'errors of the gateway also have the field `error`': (
    { via, response },
    { response: { error, ...ours } },
  ) => via === 'gateway' && error === ours['message'] && isDeepStrictEqual(response, ours),
  'a Put that lacks both its lease and the key whose value it keeps reports the key': (theirs, ours) =>
    theirs.method === 'KV/Put' &&
    /lease not found/.test(errorOf(theirs)) &&
    /key not found/.test(errorOf(ours)),
  'a range with a sort target and a limit, but no order, is sorted before it is cut': (
    { request, response },
    ours,
  ) =>
    request['sort_target'] &&
    request['limit'] &&
    !request['sort_order'] &&
    isDeepStrictEqual(
      { ...response, kvs: response['kvs']?.length },
      { ...ours.response, kvs: ours.response['kvs']?.length },
    ),
  'a negative revision stands for the present in a transaction, too': (theirs, ours) =>
    theirs.request['success']?.[0]?.request_range?.revision === '-1' &&
    /compacted/.test(errorOf(theirs)) &&
    ours.response['succeeded'],
  'revision 0 always counts as compacted': ({ method, request, response }, ours) =>
    method === 'KV/Compact' &&
    request['revision'] === '0' &&
    response['header'] &&
    /compacted/.test(errorOf(ours)),
}

/**
 * Counts the differences by their kinds.
 *
 * @throws {Error} there is one of another kind. The message shows it, with the requests before it
 */
export function countDifferences(
  theirs: readonly Exchange[],
  ours: readonly Exchange[],
): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const [place, expected] of theirs.entries()) {
    const found = ours[place] as Exchange
    if (isDeepStrictEqual(expected, found)) continue
    const [kind] = Object.entries(known).find(([, matches]) => found && matches(expected, found)) ?? []
    if (kind === undefined) {
      const lines = [...theirs.slice(Math.max(0, place - 2), place + 1), found].map((each) =>
        JSON.stringify(each),
      )
      throw new Error(
        `Request ${place} differs. The last two lines are from etcd and from us:\n${lines.join('\n')}`,
      )
    }
    counts[kind] = (counts[kind] ?? 0) + 1
  }
  return counts
}
