// Finds the problems that a node can detect about itself, which it then reports to the other nodes.
//
// Most of them are evident from the replica's current status. The two monitors cover those that only emerge
// over time, from samples taken once a second.

import type { NodeReport, Problem } from '@quorate/client'
import { formatRoughDuration } from '@quorate/client/base'
import type { ReplicaStatus } from '@quorate/core'
import { explainObstacle, explainOutage, type Finding, findUnreadable } from './operator-messages.ts'
import { lagMsMax } from './standing.ts'

/** A disk is slow if a write takes at least this long. */
const slowWriteMs = 500

/** A process is slow if its timers are at least this late, going by the median of the recent samples. */
const slowTimerDelayMs = 200
const timerSampleCount = 9

/** Number of samples for which a direct connection may be missing. Switching links takes less time. */
const unconnectedSamplesMax = 15

const slowDiskHint = 'Check the disk, and what else uses it'

/** Yields the problems that are evident from the replica's status, worst first. */
export function* findNodeProblems(status: ReplicaStatus): Iterable<Problem> {
  const node = status.self.nodeid

  for (const finding of findCriticalProblems(status)) yield { ...finding, node, isCritical: true }
  for (const finding of findClockProblems(status)) yield { ...finding, node, isCritical: false }
}

function* findCriticalProblems(status: ReplicaStatus): Iterable<Finding> {
  const { stored, primary, ended, conflict, divergences, slowConsumers } = status

  if (ended === null && stored !== null && stored.waitingMs > lagMsMax) {
    yield {
      code: 'slow-disk',
      message: `A write has waited for the disk for ${formatRoughDuration(stored.waitingMs)}`,
      hint: slowDiskHint,
    }
  }

  const outage = !primary || ended !== null ? explainOutage(status) : null
  if (outage !== null) {
    yield outage
  } else if (conflict !== null) {
    yield explainObstacle(conflict, 'This node serves one of several histories')
  }

  const unreadable = findUnreadable(status)
  if (unreadable !== null && ended === null && outage?.code !== 'unreadable') {
    yield explainObstacle(unreadable, 'The builds are incompatible')
  }

  const [consumer] = slowConsumers
  if (consumer !== undefined) {
    yield {
      code: 'slow-consumer',
      message: `Process ${consumer.pid} (${consumer.name}) does not read its messages, which fill the RAM of this node`,
      hint: 'Stop it',
    }
  }

  if (divergences > 0) {
    yield {
      code: 'diverged',
      message: `The state has differed from that of the majority, and was replaced. Number of times since the service started: ${divergences}`,
      hint: 'Look for a bug in the application, and restart the service',
    }
  }
}

function* findClockProblems({ hasDisputedClock, hasWrongClock }: ReplicaStatus): Iterable<Finding> {
  if (hasDisputedClock) {
    yield {
      code: 'clocks-disagree',
      message: "The voters' clocks differ by a minute or more, and too few agree to tell which is right",
      hint: 'Check the clocks of all hosts, and synchronize them with NTP',
    }
  }

  if (hasWrongClock) {
    yield {
      code: 'wrong-clock',
      message: "The clock of this host differs from the group's time by a minute or more",
      hint: 'Synchronize it with NTP. If it is right, correct the clocks of the other hosts',
    }
  }
}

/** Detects that this node works but is slow, which the group would not notice until it depends on it. */
export class SlownessMonitor {
  /** A sliding window of timer delays, oldest first. */
  #delaysMs: readonly number[] = Array(timerSampleCount).fill(0)

  /** Records how late the sampling timer fired. */
  sample(delayMs: number): void {
    this.#delaysMs = [...this.#delaysMs.slice(1), delayMs]
  }

  findProblems({ stored }: Pick<ReplicaStatus, 'stored'>): Finding[] {
    // Check the process before blaming the disk, because a slow process also sees its writes complete late.
    const delayMs = median(this.#delaysMs)
    if (delayMs >= slowTimerDelayMs) {
      const message = `The service is slow: its timers are late by ${Math.round(delayMs)} ms`
      const hint = 'Check the CPU load, CPU limits and swapping of this host'
      return [{ code: 'slow-process', message, hint }]
    }

    if (stored === null || stored.writeMs < slowWriteMs) return []

    // `findNodeProblems` already reports a write that has been waiting this long.
    if (stored.waitingMs > lagMsMax) return []

    const message = `The disk is slow: a write takes ${Math.round(stored.writeMs)} ms`
    return [{ code: 'slow-disk', message, hint: slowDiskHint }]
  }
}

/**
 * Detects running nodes that this node cannot reach over the direct channel, the TCP connections that bypass
 * Corosync.
 */
export class DirectChannelMonitor {
  /** Number of consecutive samples without a connection, by node id. */
  #unconnectedSamples = new Map<number, number>()

  sample({ unconnected }: Pick<ReplicaStatus, 'unconnected'>, reports: readonly NodeReport[]): void {
    const previous = this.#unconnectedSamples
    this.#unconnectedSamples = new Map()

    for (const { node, state } of reports) {
      // A hung process or a dead host has no connections either, but that is a different problem.
      if (state === 'silent') continue

      if (unconnected.some(({ nodeid }) => nodeid === node)) {
        this.#unconnectedSamples.set(node, (previous.get(node) ?? 0) + 1)
      }
    }
  }

  get problems(): Finding[] {
    const blocked = [...this.#unconnectedSamples]
      .filter(([, samples]) => samples > unconnectedSamplesMax)
      .map(([node]) => node)
    if (blocked.length === 0) return []

    const message = `The direct channel does not reach node ${blocked.join(' or ')}, so reads and state transfers may be slower`
    const hint =
      'Allow the TCP port of --direct-port (5405 for "quorate serve"; "install" prints that of another service) between the hosts. If a log says that the port is in use, free it and restart that service'
    return [{ code: 'direct-blocked', message, hint }]
  }
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.floor(sorted.length / 2)] as number
}
