// Decides which connections to close first when calls hold too much memory (C6.5).
//
// Outsiders first lose whatever they have borrowed, which is the memory beyond their share. After that, the
// next victim always belongs to the client that holds the most. All users count as one client for this
// purpose, and so do all outsiders (see clients.ts).

import { type ClientKind, findKind } from './clients.ts'

/**
 * A client's connections below this size, such as a new gRPC call, are closed last. Closing one frees almost
 * nothing, and it may belong to another client at the same address that is not authenticated yet.
 */
const smallBytes = 16 * 1024

interface Candidate {
  readonly client: string
  readonly bytes: number
}

/**
 * Returns the candidates in the order in which to disconnect them.
 *
 * @param candidates sorted by their last progress, oldest first
 */
export function orderForEviction<T extends Candidate>(candidates: readonly T[], borrowedBytes: number): T[] {
  const queues = queueByClient(candidates)
  const outsiders = mergeLargestFirst(queues.outsiders)
  const users = mergeLargestFirst(queues.users)

  const borrowerCount = countNeededToFree(outsiders, borrowedBytes)
  const borrowers = outsiders.slice(0, borrowerCount)
  const otherOutsiders = outsiders.slice(borrowerCount)

  return [...borrowers, ...mergeLargestFirst([otherOutsiders, users, ...queues.identities])]
}

/** Returns one queue for each client, grouped by the kind of client. */
function queueByClient<T extends Candidate>(candidates: readonly T[]): Record<ClientKind, T[][]> {
  const byClient = new Map<string, T[]>()
  for (const candidate of candidates) {
    const queue = byClient.get(candidate.client) ?? []
    queue.push(candidate)
    byClient.set(candidate.client, queue)
  }

  const byKind: Record<ClientKind, T[][]> = { identities: [], users: [], outsiders: [] }
  for (const [client, queue] of byClient) {
    byKind[findKind(client)].push(queue.sort(smallLast))
  }
  return byKind
}

function smallLast(a: Candidate, b: Candidate): number {
  return Number(a.bytes < smallBytes) - Number(b.bytes < smallBytes)
}

/** Merges queues so that each candidate comes from the queue that has the most bytes left. */
function mergeLargestFirst<T extends Candidate>(queues: readonly (readonly T[])[]): T[] {
  const ranked: { candidate: T; remainingBytes: number }[] = []

  for (const queue of queues) {
    let remainingBytes = queue.reduce((sum, { bytes }) => sum + bytes, 0)
    for (const candidate of queue) {
      ranked.push({ candidate, remainingBytes })
      remainingBytes -= candidate.bytes
    }
  }

  return ranked.sort((a, b) => b.remainingBytes - a.remainingBytes).map(({ candidate }) => candidate)
}

/** Returns how many candidates must be taken from the front of a queue to free `bytes`. */
function countNeededToFree(queue: readonly Candidate[], bytes: number): number {
  let remainingBytes = bytes

  for (const [index, candidate] of queue.entries()) {
    if (remainingBytes <= 0) return index
    remainingBytes -= candidate.bytes
  }
  return queue.length
}
