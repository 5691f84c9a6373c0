// A group member that sends streams of messages, and checks the messages that it receives. There are too many
// to report each of them, so the member keeps a hash over their order and contents.

import { createHash } from 'node:crypto'
import type { Channel, TransportEvent } from '@quorate/core/ports'
import { cpgTransport } from '@quorate/cpg-transport'
import { report, serve } from '../remote.ts'

/** Each message starts with its stream's id and its sequence number, as two 32-bit integers. */
const headerBytes = 8

let channel: Channel | undefined

/** Continues the current stream until the channel is full. */
let resumeSending: (() => void) | undefined

let isStopped = false
let hashChain = ''
let deliveredCount = 0
let shouldTransfer = false

/** Creates a message whose contents follow from its header and size, so that the receiver can verify it. */
function createMessage(stream: number, sequence: number, size: number): Buffer {
  const fillByte = (stream * 31 + sequence) % 251
  const bytes = Buffer.alloc(size, fillByte)
  bytes.writeUInt32LE(stream, 0)
  bytes.writeUInt32LE(sequence, 4)
  return bytes
}

function reportLargeMessage(bytes: Uint8Array): void {
  const message = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const stream = message.readUInt32LE(0)
  const sequence = message.readUInt32LE(4)

  const isIntact = message.equals(createMessage(stream, sequence, bytes.length))
  report({ type: 'large', stream, number: sequence, size: bytes.length, whole: isIntact })
}

function handleEvent(event: TransportEvent, reportedBytesMin: number): void {
  if (event.type === 'drain') resumeSending?.()
  if (event.type !== 'message') {
    report(event)
    return
  }

  const { from, bytes } = event
  const sender = `${from.nodeid}:${from.pid}`
  hashChain = createHash('sha1').update(hashChain).update(sender).update(bytes).digest('hex')
  deliveredCount += 1
  if (bytes.length < reportedBytesMin) return

  reportLargeMessage(bytes)
  if (shouldTransfer) transfer(bytes)
}

/** Transfers a message's memory away from this thread, as `postMessage` can. Does nothing if it cannot. */
function transfer(bytes: Uint8Array): void {
  try {
    structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] })
  } catch (error) {
    if ((error as Error).name !== 'DataCloneError') throw error
  }
}

serve({
  /** Joins a group. Only messages of at least `reportedBytesMin` bytes are reported one by one. */
  async join(group: string, reportedBytesMin = Number.POSITIVE_INFINITY) {
    hashChain = ''
    deliveredCount = 0
    shouldTransfer = false

    channel = await cpgTransport().join(group, (event) => handleEvent(event, reportedBytesMin))
    return channel.self
  },

  /** Sends `count` messages as fast as they are accepted, or until `stop`. Resolves with the number sent. */
  stream(stream: number, count: number, size: number) {
    const messageBytes = Math.max(size, headerBytes)
    let sentCount = 0
    isStopped = false

    return new Promise<number>((resolve) => {
      resumeSending = () => {
        while (sentCount < count && !isStopped) {
          const isAccepted = channel?.send(createMessage(stream, sentCount, messageBytes))
          if (!isAccepted) break
          sentCount += 1
        }
        if (sentCount === count || isStopped) resolve(sentCount)
      }
      resumeSending()
    })
  },

  /** From now on, transfers the memory of every reported message. */
  transferAll() {
    shouldTransfer = true
  },

  stop() {
    isStopped = true
    resumeSending?.()
  },

  /** Returns how many messages were delivered so far, and a hash over all of them in order. */
  summary: () => ({ delivered: deliveredCount, chain: hashChain }),

  close: () => channel?.close(),
})
