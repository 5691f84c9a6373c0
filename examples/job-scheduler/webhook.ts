// Handles the scheduler's `run` effect. Unlike a reducer, it runs on only one node and may perform I/O.

import type { EffectAttempt } from '@quorate/core'
import type { Run } from './machine.ts'

/** Runs per node at the same time. With the default of 1, a webhook that hangs would hold up its whole node. */
export const concurrency = 100

/** Performs one attempt of a run, and returns the HTTP status. Throwing marks the attempt as failed. */
export async function callWebhook({ name, url, dueAt }: Run, { attempt, token, signal }: EffectAttempt) {
  console.log(`Running ${JSON.stringify(name)}, attempt ${attempt}`)

  // All attempts of a run share an idempotency key, which lets the receiver detect a retry. The fencing token
  // grows with each attempt, which lets it reject an outdated one.
  const headers = { 'idempotency-key': `${encodeURIComponent(name)}-${dueAt}`, 'fencing-token': `${token}` }

  // Following a redirect could end at a login page, whose status 200 would count as a success.
  const response = await fetch(url, { method: 'POST', headers, redirect: 'manual', signal })
  await response.body?.cancel()

  if (!response.ok) throw new Error(`The webhook responded with ${response.status}`)
  return response.status
}
