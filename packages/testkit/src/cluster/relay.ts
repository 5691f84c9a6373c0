// The relay is a separate process that runs on the switch between the nodes (see network.ts). Impaired nodes
// send it their packets through VXLAN tunnels, and it either drops each packet or forwards it after a delay.
// It takes its rules from the parent process, and exits when the parent does.

import { createSocket } from 'node:dgram'
import { addressOf, idOf } from './corosync-files.ts'
import { completeChecksum, isDirect, readTargetId, vxlanPort } from './frame.ts'
import type { Impairment, Traffic } from './impairment.ts'

/** A message from the parent process. It replaces the previous rule with the same `from` and `traffic`. */
export interface RelayRule {
  readonly from: number
  readonly to: readonly number[]
  readonly traffic: Traffic
  readonly impairment: Required<Impairment>
}

/**
 * Large enough to absorb bursts, so that packets are only lost on purpose. The kernel may grant less (see
 * net.core.rmem_max).
 */
const receiveBufferBytes = 8 * 1024 * 1024

/** The shortest delay that `setTimeout` supports. */
const timerResolutionMs = 1

/** To time shorter delays, the relay blocks in steps of this length and receives packets in between. */
const pollIntervalMs = 0.05

/** Nothing ever notifies this cell, so waiting on it simply sleeps until the timeout. */
const sleepCell = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))

const rulesBySender = { all: new Map<number, RelayRule>(), direct: new Map<number, RelayRule>() }
const socket = createSocket({ type: 'udp4', recvBufferSize: receiveBufferBytes })

/** Packets whose delay is too short for a timer. A poll is scheduled whenever this list is not empty. */
let shortDelays: { readonly dueMs: number; forward(): void }[] = []

function relay(packet: Buffer, sender: number): void {
  const target = readTargetId(packet)
  if (target === undefined) return

  const generalRule = rulesBySender.all.get(sender)
  const directRule = isDirect(packet) ? rulesBySender.direct.get(sender) : undefined

  let delayMs = 0
  for (const rule of [generalRule, directRule]) {
    if (rule === undefined || !rule.to.includes(target)) continue

    const isLost = Math.random() < rule.impairment.lossRatio
    if (isLost) return
    delayMs += drawDelayMs(rule.impairment)
  }

  completeChecksum(packet)
  schedule(delayMs, () => socket.send(packet, vxlanPort, addressOf(target)))
}

function drawDelayMs({ delayMs, jitterMs }: Required<Impairment>): number {
  return delayMs + (2 * Math.random() - 1) * jitterMs
}

function schedule(delayMs: number, forward: () => void): void {
  if (delayMs <= 0) {
    forward()
  } else if (delayMs < timerResolutionMs) {
    shortDelays.push({ dueMs: performance.now() + delayMs, forward })
    if (shortDelays.length === 1) setImmediate(pollShortDelays)
  } else {
    setTimeout(forward, Math.round(delayMs))
  }
}

function pollShortDelays(): void {
  Atomics.wait(sleepCell, 0, 0, pollIntervalMs)

  const nowMs = performance.now()
  for (const { dueMs, forward } of shortDelays) {
    if (dueMs <= nowMs) forward()
  }

  shortDelays = shortDelays.filter(({ dueMs }) => dueMs > nowMs)
  if (shortDelays.length > 0) setImmediate(pollShortDelays)
}

socket.on('message', (packet, { address }) => relay(packet, idOf(address)))
socket.bind(vxlanPort, () => process.send?.('listening'))

process.on('message', (rule: RelayRule) => rulesBySender[rule.traffic].set(rule.from, rule))
process.on('disconnect', () => process.exit())
