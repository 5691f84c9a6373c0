// Tests that a transport validates its arguments, by making the mistakes that only a caller without
// TypeScript can make.

import { inspect } from 'node:util'
import type { Channel, Transport } from '../ports/transport.ts'

const bytes = Uint8Array.of(1)
const wrongValues = ['hi', [bytes, bytes], bytes.buffer, Uint16Array.of(256), 2, null] as never[]
const ignore = (): void => {}

/** Calls a method with `wrong` as one of its arguments, and with valid values for the rest. */
type MistakenCall = (wrong: never) => unknown

/**
 * Joins `group`, and passes values of the wrong type to each method. Returns a description of every call that
 * did not fail with `BadOption`, so the list is empty for a correct transport.
 */
export async function listAcceptedMistakes(transport: Transport, group: string): Promise<string[]> {
  const channel = await transport.join(group, ignore, ignore)
  const calls = createMistakenCalls(transport, channel, `${group}-2`)
  const accepted: string[] = []

  for (const [argument, call] of calls) {
    for (const wrong of wrongValues) {
      const mistake = `${inspect(wrong)} as ${argument}`
      try {
        await call(wrong)
        accepted.push(mistake)
      } catch (error) {
        if (Object(error).code !== 'BadOption') accepted.push(`${mistake}: ${error}`)
      }
    }
  }

  await channel.close()
  return accepted
}

/** Returns one call for each argument under test. A call that wrongly succeeds closes whatever it opened. */
function createMistakenCalls(
  transport: Transport,
  channel: Channel,
  unusedGroup: string,
): Map<string, MistakenCall> {
  const calls = new Map<string, MistakenCall>()

  calls.set('the message of send', (wrong) => channel.send(wrong))
  if (channel.sendTo !== undefined) {
    calls.set('the member of sendTo', (wrong) => channel.sendTo?.(wrong, bytes))
    calls.set('the message of sendTo', (wrong) => channel.sendTo?.(channel.self, wrong))
  }

  calls.set('the listener of join', async (wrong) => {
    const opened = await transport.join(unusedGroup, wrong)
    return opened.close()
  })
  calls.set('the direct listener of join', async (wrong) => {
    const opened = await transport.join(unusedGroup, ignore, wrong)
    return opened.close()
  })

  if (transport.trackFailureDetection !== undefined) {
    calls.set('the listener of trackFailureDetection', async (wrong) => {
      const detection = await transport.trackFailureDetection?.(wrong)
      return detection?.close()
    })
  }

  return calls
}
