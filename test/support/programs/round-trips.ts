// Sends numbered UDP packets to udp-lines.ts on another node, and prints their round-trip times in
// milliseconds as a JSON array, with `null` for each lost packet.
//
// Arguments: ADDRESS COUNT WAIT-MS. After WAIT-MS without a reply, all packets that are still missing
// count as lost.

import { createSocket } from 'node:dgram'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '../wait-until.ts'

const udpPort = 7000

/** Pause between packets, long enough that none has to queue. */
const pauseMs = 2

const [address, count, waitMs] = process.argv.slice(2)
const sentMs: number[] = []
const roundTripsMs: (number | null)[] = []
const socket = createSocket('udp4')
let lastResponseMs = 0

socket.on('message', (packet) => {
  // The reply to `?7` is `!7`.
  const index = Number(packet.toString().slice(1))
  lastResponseMs = performance.now()
  roundTripsMs[index] = lastResponseMs - (sentMs[index] ?? Number.NaN)
})

for (let index = 0; index < Number(count); index++) {
  roundTripsMs[index] = null
  sentMs[index] = performance.now()
  socket.send(`?${index}`, udpPort, address)
  await sleep(pauseMs)
}

lastResponseMs = performance.now()
await waitUntil(() => !roundTripsMs.includes(null) || performance.now() >= lastResponseMs + Number(waitMs))

socket.close()
console.log(JSON.stringify(roundTripsMs))
