// Building blocks for callers. A caller is a simulated client process, whose `act` function the simulation
// calls repeatedly while it injects faults.

import { type ClientOptions, ServiceError } from '@quorate/client'
import type { Random } from './board.ts'
import type { CallerContext } from './service.ts'

/** One step that a caller performs with its client. */
export type Action<Client> = (client: Client, context: CallerContext) => unknown

/**
 * Returns an `act` function that performs one of the actions per call. The order is random, but every action
 * runs once before any of them repeats.
 *
 * @param openClient called on first use, in the caller's process. All actions share the client.
 */
export function cycleThrough<Client>(
  openClient: (options: ClientOptions, context: CallerContext) => Client,
  actions: readonly Action<Client>[],
): (context: CallerContext) => unknown {
  let client: Client | undefined
  const remaining: Action<Client>[] = []

  return (context) => {
    client ??= openClient(context.options, context)
    if (remaining.length === 0) remaining.push(...actions)

    const index = context.random.below(remaining.length)
    const [action] = remaining.splice(index, 1)
    return action?.(client, context)
  }
}

/** Returns a `catch` handler that turns service errors with these codes into `null`, and rethrows others. */
export function ignoreErrors(...codes: readonly string[]): (error: unknown) => null {
  return (error) => {
    if (error instanceof ServiceError && codes.includes(error.code)) return null
    throw error
  }
}

/**
 * Starts a few calls in the same turn of the event loop. Waits for all of them, and then throws an error if
 * there was one, preferably an unexpected one.
 */
export async function together(random: Random, call: () => unknown): Promise<void> {
  const endings = await Promise.allSettled(Array.from({ length: 2 + random.below(4) }, call))

  const errors = endings.flatMap((ending) => (ending.status === 'rejected' ? [ending.reason] : []))
  if (errors.length > 0) throw errors.find((error) => !(error instanceof ServiceError)) ?? errors[0]
}

/** Reads a stream to its end. */
export async function collect<Item>(stream: AsyncIterable<Item>): Promise<Item[]> {
  const items: Item[] = []
  for await (const item of stream) items.push(item)
  return items
}

/** Reads the first item of a stream, and then closes the stream. */
export async function readFirst<Item>(stream: AsyncIterable<Item>): Promise<Item | undefined> {
  for await (const item of stream) return item
  return undefined
}

/** Fails the run with an unhandled rejection. Use it where a throw would be caught, as in a job handler. */
export function failSimulation(message: string): void {
  void Promise.reject(new Error(message))
}
