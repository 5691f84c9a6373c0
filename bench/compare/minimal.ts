// The cheapest possible safe commit on Corosync from Node.js, as a baseline for Quorate. This is a port of
// minimal.c to our libcpg binding, with the same arguments and messages.
//
// One member, the driver, multicasts puts. Every member writes them to its log, syncs, and multicasts an ack
// with the number of puts that it has stored. A put is committed once two of the three members have acked it.
//
// Usage: minimal.ts LOG_PATH [driver]

import { fdatasyncSync, fsyncSync, openSync, writeSync } from 'node:fs'
import { Cpg } from '@quorate/cpg-transport'
import { measureCalls } from '../support/callers.ts'
import { serveCommands } from '../support/line-program.ts'
import { sampleBytes } from '../support/sample-text.ts'

const putBytes = 100
const ackBytes = 4
const logBytes = 2 ** 24
const retryMs = 1

const [logPath = '', role] = process.argv.slice(2)
const putMessage = sampleBytes(putBytes)

const logFd = createLog(logPath)
let logOffset = 0

/** Puts that were delivered but are not yet stored. */
const batch: Uint8Array[] = []
let deliveredCount = 0

/** Number of puts that each node has acked. */
const ackedCounts = [0, 0, 0]

/** Callbacks for the puts that are not yet confirmed, oldest first. */
const pendingPuts: (() => void)[] = []
let confirmedCount = 0

let onAllJoined = (): void => {}
const allJoined = new Promise<void>((resolve) => {
  onAllJoined = resolve
})

const cpg = await Cpg.open({
  deliver({ from, bytes }) {
    if (bytes.length === putBytes) {
      handlePut(bytes)
    } else {
      handleAck(from.nodeid, Buffer.from(bytes).readUInt32LE())
    }
  },

  confchg({ members }) {
    if (members.length === ackedCounts.length) onAllJoined()
  },
})

/** Writes the whole file in advance, so that later syncs have no metadata to update. */
function createLog(path: string): number {
  const fd = openSync(path, 'w')
  writeSync(fd, Buffer.alloc(logBytes))
  fsyncSync(fd)
  return fd
}

function multicast(bytes: Uint8Array): void {
  const wasAccepted = cpg.mcast(bytes)
  if (!wasAccepted) setTimeout(multicast, retryMs, bytes)
}

/** Defers the write, so that all puts from one dispatch share a sync and an ack. */
function handlePut(bytes: Uint8Array): void {
  batch.push(bytes)
  if (batch.length === 1) queueMicrotask(flushBatch)
}

function flushBatch(): void {
  deliveredCount += batch.length
  const bytes = Buffer.concat(batch.splice(0))

  if (logOffset + bytes.length > logBytes) logOffset = 0
  logOffset += writeSync(logFd, bytes, 0, bytes.length, logOffset)
  fdatasyncSync(logFd)

  const ack = Buffer.allocUnsafe(ackBytes)
  ack.writeUInt32LE(deliveredCount)
  multicast(ack)
}

function handleAck(nodeid: number, count: number): void {
  ackedCounts[nodeid - 1] = count

  // The middle one of the three counts is the highest that a majority has reached.
  const [, committedCount = 0] = ackedCounts.toSorted((a, b) => a - b)
  while (confirmedCount < committedCount) {
    const confirm = pendingPuts.shift()
    confirm?.()
    confirmedCount += 1
  }
}

function put(): Promise<void> {
  return new Promise((resolve) => {
    pendingPuts.push(resolve)
    multicast(putMessage)
  })
}

await cpg.join('minimal')
await allJoined

if (role === 'driver') {
  await serveCommands({
    write: (callers = 1, durationMs = 1000) => measureCalls(put, callers, durationMs),
  })
  process.exit()
}
