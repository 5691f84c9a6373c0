// A member that sends streams of messages, and checks the messages that it receives. There are too many to
// report each of them, so the member keeps a hash over their order and contents.

import { createHash } from 'node:crypto'
import type { Channel, TransportEvent } from '@quorate/core/ports'
import { cpgTransport } from '@quorate/cpg-transport'
import { report, serve } from '../remote.ts'

const headerBytes = 8

let channel: Channel | undefined
let sendNext: (() => void) | undefined
let stopped = false
let chain = ''
let delivered = 0
let transfers = false

/** Makes a message of `size` bytes. Its contents depend only on the numbers of the stream and the message. */
function make(stream: number, number: number, size: number): Buffer {
  const bytes = Buffer.alloc(size, (stream * 31 + number) % 251)
  bytes.writeUInt32LE(stream, 0)
  bytes.writeUInt32LE(number, 4)
  return bytes
}

function whole(bytes: Uint8Array, size: number): boolean {
  const message = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return message.equals(make(message.readUInt32LE(0), message.readUInt32LE(4), size))
}

function take(event: TransportEvent, reportedBytesMin: number): void {
  if (event.type === 'drain') sendNext?.()
  if (event.type !== 'message') {
    report(event)
    return
  }
  delivered++
  const { from, bytes } = event
  chain = createHash('sha1').update(chain).update(`${from.nodeid}:${from.pid}`).update(bytes).digest('hex')
  if (bytes.length < reportedBytesMin) return
  const message = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const [stream, number] = [message.readUInt32LE(0), message.readUInt32LE(4)]
  report({ type: 'large', stream, number, size: bytes.length, whole: whole(bytes, bytes.length) })
  if (transfers) transfer(bytes)
}

/**
 * Transfers the memory of a message away from this thread, as `postMessage` can. Does nothing if it cannot be
 * transferred.
 */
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
    chain = ''
    delivered = 0
    transfers = false
    channel = await cpgTransport().join(group, (event) => take(event, reportedBytesMin))
    return channel.self
  },
  /** Sends `count` messages as fast as they are accepted, or until `stop`. Resolves with the number sent. */
  stream(stream: number, count: number, size: number) {
    let number = 0
    stopped = false
    return new Promise<number>((resolve) => {
      sendNext = () => {
        while (
          number < count &&
          !stopped &&
          channel?.send(make(stream, number, Math.max(size, headerBytes)))
        ) {
          number++
        }
        if (number === count || stopped) resolve(number)
      }
      sendNext()
    })
  },
  transferAll() {
    transfers = true
  },
  stop() {
    stopped = true
    sendNext?.()
  },
  /** Returns how many messages were delivered so far, and a hash over all of them in order. */
  summary: () => ({ delivered, chain }),
  close: () => channel?.close(),
})
