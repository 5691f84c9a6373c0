// Building blocks of the workloads.

import { type ClientOptions, ServiceError } from '@quorate/client'
import type { Acting } from '@quorate/testkit/service'
import type { Simulated } from './service.ts'

export type Action<Client> = (client: Client, acting: Acting<Simulated>) => unknown

/**
 * Returns an `act` that keeps one client. It plays the actions in random order, but each once before any
 * repeats.
 */
export function takeTurns<Client>(
  open: (options: ClientOptions, acting: Acting<Simulated>) => Client,
  actions: readonly Action<Client>[],
): (acting: Acting<Simulated>) => unknown {
  let client: Client | undefined
  const left: Action<Client>[] = []
  return (acting) => {
    client ??= open(acting.options, acting)
    if (left.length === 0) left.push(...actions)
    const [action] = left.splice(acting.random.below(left.length), 1)
    return action?.(client, acting)
  }
}

/** Returns a function for `catch` that turns errors with these codes into `null`. */
export const allow =
  (...codes: readonly string[]) =>
  (error: unknown): null => {
    if (error instanceof ServiceError && codes.includes(error.code)) return null
    throw error
  }

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = []
  for await (const item of items) all.push(item)
  return all
}

export async function takeFirst<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  for await (const item of items) return item
  return undefined
}

/** Fails the run from code whose errors would be caught, such as a handler. */
export const violate = (message: string): void => void Promise.reject(new Error(message))
