// A child process that holds one channel of the CPG transport, and reports all its events to the test.

import type { Member } from '@quorate/core'
import { listAcceptedMistakes } from '@quorate/core/contracts'
import type { Channel } from '@quorate/core/ports'
import { type CpgTransportOptions, cpgTransport } from '@quorate/cpg-transport'
import { report, serve } from '../remote.ts'

let channel: Channel | undefined

function requireChannel(): Channel {
  if (channel === undefined) throw new Error('Not joined')
  return channel
}

serve({
  /** Joins a group. If `direct` is true, messages sent with `sendTo` are reported too. */
  async join(group: string, options: CpgTransportOptions = {}, direct = false) {
    channel = await cpgTransport(options).join(group, report, direct ? report : undefined)
    return { self: channel.self, messageBytesMax: channel.messageBytesMax }
  },

  /** Sends messages until one is rejected. Returns how many were accepted. */
  send(messages: readonly Uint8Array[]) {
    for (const [index, bytes] of messages.entries()) {
      const isAccepted = requireChannel().send(bytes)
      if (!isAccepted) return index
    }
    return messages.length
  },

  sendTo: (member: Member, bytes: Uint8Array) => requireChannel().sendTo?.(member, bytes),
  listAcceptedMistakes: (group: string) => listAcceptedMistakes(cpgTransport(), group),
  close: () => requireChannel().close(),
})
