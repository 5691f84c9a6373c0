// Limits the memory of the calls that run on the WebSockets of a node. Over HTTP, the number of connections does that.
// Waits and streams count in the backlog instead.

import { Budget } from '../../overload/budget.ts'
import { type JsonSize, jsonValueBytes } from '../../overload/json-values.ts'

/** One client gets at most half of it, which is about 2,000 short calls. */
const runningBytesMax = 32 * 1024 * 1024

/** Returns the estimated memory of a call. Its input exists as text, as JSON, and as its schema has parsed it. */
export const estimateCallBytes = (message: string, body: JsonSize): number =>
  8 * 1024 + Math.max(8 * message.length, jsonValueBytes * body.values)

export const createCallBudget = (): Budget => new Budget(runningBytesMax)
