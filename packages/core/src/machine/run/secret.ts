// The group's *secret*, from which `ctx.id`, `ctx.random` and `Math.random` derive from protocol version 4. Each
// result passes through SHA-256, so a caller that sees its own learns nothing about those of other calls.
//
// The secret rests on the voters' store ids, which are random and appear only in the log and in the protocol's
// messages. No reader may see either of them. A backup contains both.

import { hash } from 'node:crypto'
import type { Index, ViewBody } from '../../model/entry.ts'
import { encode } from '../data/encode.ts'
import { findEntryRules } from './entry-rules.ts'
import { formatUuid, RandomStream } from './random-stream.ts'

/** 192 bits in base64. */
const secretLength = 32

/** The hex digits of one argument of `RandomStream.seed`, which takes up to 53 bits. */
const seedDigits = 13

/** Returns the secret after a VIEW entry. Each voter adds the 53 random bits of its store id. */
export function secretAfter(secret: string | undefined, view: ViewBody): string | undefined {
  if (!findEntryRules(view.group, view.versions).idsAreSecret) return secret

  const ids = view.participants.flatMap(({ incarnation, storeId }) => [incarnation, storeId])
  return hash('sha256', encode([secret ?? '', view.ballot.number, ids]), 'base64url').slice(0, secretLength)
}

/** Returns a call's id number `count`. */
export function deriveId(secret: string, entryIndex: Index, callId: number, count: number): string {
  const hex = hash('sha256', `${secret} ${entryIndex} ${callId} ${count}`)
  return formatUuid(hex, Number.parseInt(hex.slice(-1), 16) >>> 2)
}

/** Returns a call's random numbers. It hashes only once, because a hash costs as much as 15 numbers. */
export function deriveStream(secret: string, entryIndex: Index, callId: number): RandomStream {
  const hex = hash('sha256', `${secret} ${entryIndex} ${callId}`)
  const readSeed = (index: number): number =>
    Number.parseInt(hex.slice(index * seedDigits, (index + 1) * seedDigits), 16)

  const stream = new RandomStream()
  stream.seed(readSeed(0), readSeed(1), readSeed(2))
  return stream
}
