// Prints the CPU usage of an open but idle channel, as a percentage of one core.
//
// Usage: idle.ts WARM_UP_MS MEASURE_MS

import { setTimeout as sleep } from 'node:timers/promises'
import { cpgTransport } from '@quorate/cpg-transport'

const [warmUpMs = 0, measureMs = 0] = process.argv.slice(2).map(Number)

const channel = await cpgTransport().join('idle', () => {})
await sleep(warmUpMs)

const cpuAtStart = process.cpuUsage()
const startMs = performance.now()
await sleep(measureMs)
const { user, system } = process.cpuUsage(cpuAtStart)
const elapsedUs = (performance.now() - startMs) * 1000

console.log((100 * (user + system)) / elapsedUs)
await channel.close()
