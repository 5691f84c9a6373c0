// Buys tickets, and returns the result as text. If a purchase is rejected, the text says why.

import { isRejection, type Replica } from '@quorate/core'
import { tickets } from './machine.ts'

export async function buy(replica: Replica<typeof tickets>, who: string): Promise<string> {
  try {
    return `ticket ${await replica.submit.buy(who)}`
  } catch (error) {
    if (isRejection(error, tickets, 'sold-out')) return error.message
    throw error
  }
}

/** Submits several purchases together. Returns the answers, and the number of log entries that this took. */
export async function buyAll(
  replica: Replica<typeof tickets>,
  names: readonly string[],
): Promise<{ readonly answers: readonly string[]; readonly entries: number }> {
  // This read first applies all earlier entries, so that they are not counted.
  const before = await replica.read(() => replica.status.applied)
  const answers = await Promise.all(names.map((who) => buy(replica, who)))
  return { answers, entries: replica.status.applied - before }
}
