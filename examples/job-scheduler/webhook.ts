import type { EffectAttempt } from '@quorate/core'
import type { Run } from './machine.ts'

/** Performs one attempt of a run, and returns the HTTP status. */
export async function callWebhook({ name, url, dueAt }: Run, { attempt, token, signal }: EffectAttempt) {
  console.log(`Running ${JSON.stringify(name)}, attempt ${attempt}`)

  // All attempts of a run have the same key, and each has a higher token.
  const headers = { 'idempotency-key': `${encodeURIComponent(name)}-${dueAt}`, 'fencing-token': `${token}` }
  const response = await fetch(url, { method: 'POST', headers, signal })
  await response.body?.cancel()

  if (!response.ok) throw new Error(`The webhook responded with ${response.status}`)
  return response.status
}
