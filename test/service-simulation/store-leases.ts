// Checks the store's leases, which only etcd's API offers. gRPC is not simulated, so the caller uses the JSON
// gateway. It sends each request once, and gives the lease up if a response does not tell what happened.

import { strict as assert } from 'node:assert'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { StoreClient } from '@quorate/client'
import type { CallerContext } from './service.ts'

/** The keys with this prefix must all be gone once the callers have stopped. */
export const expiringPrefix = 't/'

export const ttlMs = 3_000
export const expiryToleranceMs = 10

const responseTimeoutMs = 5_000

interface LeaseResponse {
  readonly ID?: string

  /** Missing in the response to a renewal if the lease does not exist. */
  readonly TTL?: string
}

/**
 * A lease and its key must live for the full TTL, counted from when the grant or the last successful renewal
 * was sent. Half of the leases are then revoked, which must remove both.
 */
export async function holdLease(store: StoreClient, context: CallerContext): Promise<void> {
  const { random, run } = context
  const key = `${expiringPrefix}${random.bits32()}`
  let safeUntilMs = performance.now() + ttlMs
  const mayHaveExpired = (): boolean => performance.now() >= safeUntilMs - expiryToleranceMs

  const granted = await callGateway(context, 'lease/grant', { TTL: ttlMs / 1_000 })
  if (granted === null) return

  const lease = { ID: granted.ID }
  const put = await callGateway(context, 'kv/put', { key: btoa(key), value: btoa('x'), lease: lease.ID })
  if (put === null) return
  await sleep(random.below(ttlMs / 2))

  const sentAtMs = performance.now()
  const renewal = await callGateway(context, 'lease/keepalive', lease)
  if (renewal === null) return

  if (renewal.TTL !== undefined) safeUntilMs = sentAtMs + ttlMs
  assert.ok(renewal.TTL !== undefined || mayHaveExpired(), `The lease of ${key} has expired early`)
  await sleep(random.below(ttlMs))

  const entry = await store.get(key)
  assert.ok(entry !== null || mayHaveExpired(), `${key} has expired before its lease`)
  if (random.oneIn(2)) return

  const revoked = await callGateway(context, 'lease/revoke', lease)
  if (revoked === null) return

  run.count('lease revoked')
  assert.equal(await store.get(key), null, `${key} has survived the revocation of its lease`)

  const lateRenewal = await callGateway(context, 'lease/keepalive', lease)
  assert.equal(lateRenewal?.TTL, undefined, 'A revoked lease was renewed')
}

/** Calls a method at a random node. Returns `null` unless the node reports a success. */
async function callGateway(
  context: CallerContext,
  path: string,
  input: object,
): Promise<LeaseResponse | null> {
  const { options, random, run } = context
  const token = typeof options.token === 'function' ? await options.token() : options.token
  const url = `${random.pick(options.urls)}/v3/${path}`

  try {
    const body = JSON.parse(await post(url, `${token}`, JSON.stringify(input)))

    // A renewal is a stream, which wraps its messages. Neither an error nor a proxy's page has a header.
    const message = body.result ?? body
    if (message.header !== undefined) return message
  } catch (error) {
    const isNetworkError = error instanceof Error && 'code' in error
    const isProxyPage = error instanceof SyntaxError
    if (!isNetworkError && !isProxyPage) throw error
  }

  run.count(`${path} failed`)
  return null
}

async function post(url: string, token: string, body: string): Promise<string> {
  const outgoing = request(url, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}` },
    agent: false,
    signal: AbortSignal.timeout(responseTimeoutMs),
  })
  const failure = new Promise<never>((_, reject) => outgoing.on('error', reject))
  const response = once(outgoing, 'response').then(([incoming]) => text(incoming as IncomingMessage))

  outgoing.end(body)
  return Promise.race([response, failure])
}
