// A program with one channel of the CPG transport.

import type { Member } from '@quorate/core'
import { listAcceptedMistakes } from '@quorate/core/contracts'
import type { Channel } from '@quorate/core/ports'
import { type CpgTransportOptions, cpgTransport } from '@quorate/cpg-transport'
import { report, serve } from '../remote.ts'

let channel: Channel | undefined

function joined(): Channel {
  if (channel === undefined) throw new Error('Not joined')
  return channel
}

serve({
  async join(group: string, options: CpgTransportOptions = {}, direct = false) {
    channel = await cpgTransport(options).join(group, report, direct ? report : undefined)
    return { self: channel.self, messageBytesMax: channel.messageBytesMax }
  },
  /** Sends messages until one is refused. Returns how many were accepted. */
  send(messages: readonly Uint8Array[]) {
    const refused = messages.findIndex((bytes) => !joined().send(bytes))
    return refused === -1 ? messages.length : refused
  },
  sendTo: (member: Member, bytes: Uint8Array) => joined().sendTo?.(member, bytes),
  listAcceptedMistakes: (group: string) => listAcceptedMistakes(cpgTransport(), group),
  close: () => joined().close(),
})
