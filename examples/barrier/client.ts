import { connect } from '@quorate/client'
import type { service } from './service.ts'

/** Waits until `parties` different parties have arrived at the barrier. Returns the round that they have completed. */
export async function arrive(url: string, arrival: { barrier: string; party: string; parties: number }) {
  await using barriers = connect<typeof service>(url)
  // The client retries with an idempotency key, so a retry never counts in the next round.
  const round = await barriers.submit.arrive(arrival)
  // A watch yields the current value first, so it also notices a round that is already complete.
  for await (const current of barriers.watch.round(arrival.barrier)) if (current > round) break
  return round
}
