// The relay process. It runs in the namespace of the switch that connects the nodes (network.ts). It receives
// the packets of impaired nodes through VXLAN tunnels, drops some, and forwards the others to their targets
// after a delay. It ends with its parent process.

import { createSocket } from 'node:dgram'
import { addressOf, idOf } from './corosync-files.ts'
import { completeChecksum, isDirect, targetOf } from './frame.ts'
import type { Impairment, Traffic } from './impairment.ts'

/** Message from the parent process. It replaces the previous order with the same `from` and `traffic`. */
export interface RelayOrder {
  readonly from: number
  readonly to: readonly number[]
  readonly traffic: Traffic
  readonly impairment: Required<Impairment>
}

/** Port of VXLAN (RFC 7348). */
const port = 4789
/**
 * Large enough for bursts, so only the impairment loses packets. The kernel may allow less
 * (net.core.rmem_max).
 */
const receiveBufferBytes = 8 * 1024 * 1024

const orders = { all: new Map<number, RelayOrder>(), direct: new Map<number, RelayOrder>() }
const socket = createSocket({ type: 'udp4', recvBufferSize: receiveBufferBytes })

function relay(packet: Buffer, from: number): void {
  const target = targetOf(packet)
  if (target === undefined) return
  let delayMs = 0
  for (const order of [orders.all.get(from), isDirect(packet) ? orders.direct.get(from) : undefined]) {
    if (order === undefined || !order.to.includes(target)) continue
    const { impairment } = order
    if (Math.random() < impairment.lossRatio) return
    delayMs += impairment.delayMs + (2 * Math.random() - 1) * impairment.jitterMs
  }
  completeChecksum(packet)
  const forward = (): void => socket.send(packet, port, addressOf(target))
  if (delayMs <= 0) forward()
  else if (delayMs < 1) forwardSoon(performance.now() + delayMs, forward)
  else setTimeout(forward, Math.round(delayMs))
}

/** Packets that wait for less than a millisecond, which timers cannot count. */
let soon: { readonly dueMs: number; forward(): void }[] = []
const unchanging = new Int32Array(new SharedArrayBuffer(4))
/** The relay sleeps in steps of this length, and receives packets between them. */
const stepMs = 0.05

function forwardSoon(dueMs: number, forward: () => void): void {
  if (soon.push({ dueMs, forward }) === 1) setImmediate(step)
}

function step(): void {
  Atomics.wait(unchanging, 0, 0, stepMs)
  const nowMs = performance.now()
  for (const { dueMs, forward } of soon) if (dueMs <= nowMs) forward()
  soon = soon.filter(({ dueMs }) => dueMs > nowMs)
  if (soon.length > 0) setImmediate(step)
}

socket.on('message', (packet, { address }) => relay(packet, idOf(address)))
socket.bind(port, () => process.send?.('listening'))
process.on('message', (order: RelayOrder) => orders[order.traffic].set(order.from, order))
process.on('disconnect', () => process.exit())
