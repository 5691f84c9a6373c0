// Calls of a transport that only a caller without TypeScript can make.

import { inspect } from 'node:util'
import type { Transport } from '../ports/transport.ts'

const bytes = Uint8Array.of(1)
const wrongValues = ['hi', [bytes, bytes], bytes.buffer, Uint16Array.of(256), 2, null] as never[]
const ignore = (): void => {}

/**
 * Joins `group`, and passes wrong values to each method. Returns the calls that did not fail with
 * `BadOption`.
 */
export async function listAcceptedMistakes(transport: Transport, group: string): Promise<string[]> {
  const channel = await transport.join(group, ignore, ignore)
  const calls: Record<string, ((wrong: never) => unknown) | undefined> = {
    'the message of send': (wrong) => channel.send(wrong),
    'the member of sendTo': channel.sendTo && ((wrong) => channel.sendTo?.(wrong, bytes)),
    'the message of sendTo': channel.sendTo && ((wrong) => channel.sendTo?.(channel.self, wrong)),
    'the listener of join': async (wrong) => (await transport.join(`${group}-2`, wrong)).close(),
    'the direct listener of join': async (wrong) =>
      (await transport.join(`${group}-2`, ignore, wrong)).close(),
    'the listener of trackFailureDetection':
      transport.trackFailureDetection &&
      (async (wrong) => (await transport.trackFailureDetection?.(wrong))?.close()),
  }
  const accepted: string[] = []
  for (const [argument, call] of Object.entries(calls)) {
    for (const wrong of call === undefined ? [] : wrongValues) {
      try {
        await call?.(wrong)
        accepted.push(`${inspect(wrong)} as ${argument}`)
      } catch (error) {
        if (Object(error).code !== 'BadOption') accepted.push(`${inspect(wrong)} as ${argument}: ${error}`)
      }
    }
  }
  await channel.close()
  return accepted
}
