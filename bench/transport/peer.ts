// A member of a CPG group that uses `cpgTransport`. It accepts the same commands and sends the same messages
// as peer.c, which documents them.
//
// Only one member of the group sends. It numbers its messages from 0, so that every member can check that
// none is lost, duplicated or reordered.
//
// Usage: peer.ts GROUP [PACK_BYTES_MAX]

import { createInterface } from 'node:readline'
import type { Delivery } from '@quorate/core/ports'
import { cpgTransport } from '@quorate/cpg-transport'
import { sampleBytes } from '../support/sample-text.ts'

const groupSize = 3
const sequenceBytes = 4
const nsPerMs = 1e6
const noop = (): void => {}

let sentCount = 0

/** Number of our own messages that have been delivered back to us. */
let echoedCount = 0

/** Number of messages delivered from any sender, which is also the next expected sequence number. */
let receivedCount = 0

/** Set by the running command. Called when our own messages come back, or there may be room to send again. */
let onProgress = noop
let isProgressScheduled = false

let onAllJoined = noop
const allJoined = new Promise<void>((resolve) => {
  onAllJoined = resolve
})

const [group = '', packBytesMax] = process.argv.slice(2)
const transport = cpgTransport(packBytesMax === undefined ? {} : { packBytesMax: Number(packBytesMax) })
const channel = await transport.join(group, (event) => {
  if (event.type === 'message') {
    handleMessage(event)
  } else if (event.type === 'drain') {
    onProgress()
  } else if (event.type === 'down') {
    throw event.error
  } else if (event.type === 'view' && event.members.length === groupSize) {
    onAllJoined()
  }
})

function handleMessage({ from, bytes }: Delivery): void {
  // Sequence numbers wrap around at 32 bits.
  const sequence = readSequence(bytes)
  if (sequence !== receivedCount >>> 0) {
    throw new Error(`Message ${sequence} came instead of ${receivedCount}.`)
  }
  receivedCount += 1

  const isFromSelf = from.nodeid === channel.self.nodeid && from.pid === channel.self.pid
  if (isFromSelf) {
    echoedCount += 1
    scheduleProgress()
  }
}

/** Defers `onProgress` until all waiting messages have been handled, as peer.c does before it sends again. */
function scheduleProgress(): void {
  if (isProgressScheduled) return

  isProgressScheduled = true
  queueMicrotask(() => {
    isProgressScheduled = false
    onProgress()
  })
}

function readSequence(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset, sequenceBytes).getUint32(0, true)
}

/** Returns false if the channel has no room for the message. */
function trySend(message: Buffer): boolean {
  message.writeUInt32LE(sentCount >>> 0)

  const wasAccepted = channel.send(message)
  if (wasAccepted) sentCount += 1
  return wasAccepted
}

/** Sends until `window` messages are in flight, or the channel is full. */
function fillWindow(message: Buffer, window: number): void {
  let hasRoom = true
  while (hasRoom && sentCount - echoedCount < window) {
    hasRoom = trySend(message)
  }
}

/** Responds with the number of messages sent, and the nanoseconds until the last of them came back. */
function measureThroughput(size = 0, window = 0, durationMs = 0): Promise<string> {
  const message = Buffer.from(sampleBytes(size))
  const sentBefore = sentCount
  const startMs = performance.now()

  let isSending = true
  setTimeout(() => {
    isSending = false
  }, durationMs)

  return new Promise((resolve) => {
    onProgress = () => {
      if (isSending) {
        fillWindow(message, window)
      } else if (echoedCount === sentCount) {
        onProgress = noop
        const elapsedNs = Math.round((performance.now() - startMs) * nsPerMs)
        resolve(`${sentCount - sentBefore} ${elapsedNs}`)
      }
    }
    onProgress()
  })
}

/** Sends one message at a time, and responds with the nanoseconds that each took to come back. */
function measureRoundTrips(size = 0, durationMs = 0): Promise<string> {
  const message = Buffer.from(sampleBytes(size))
  const endMs = performance.now() + durationMs
  const samplesNs: number[] = []

  return new Promise((resolve) => {
    let sentMs = performance.now()
    onProgress = () => {
      if (echoedCount < sentCount) return

      const nowMs = performance.now()
      samplesNs.push(Math.round((nowMs - sentMs) * nsPerMs))
      sentMs = nowMs

      if (nowMs < endMs) {
        trySend(message)
      } else {
        onProgress = noop
        resolve(samplesNs.join(' '))
      }
    }
    trySend(message)
  })
}

function execute(line: string): Promise<string> | string {
  const [name, ...words] = line.split(' ')
  const args = words.map(Number)

  if (name === 'throughput') return measureThroughput(...args)
  if (name === 'roundtrip') return measureRoundTrips(...args)
  if (name === 'received') return String(receivedCount)
  throw new Error(`Not a command: ${line}`)
}

await allJoined
console.log('ready')

for await (const line of createInterface(process.stdin)) {
  console.log(await execute(line))
}
process.exit()
