// Counts how often each kind of event occurs. If a kind never occurs, the code that handles it is untested.

import { modelEvents } from '@quorate/core/internal/simulation'

/** Events that the world counts itself. The Corosync model adds `modelEvents`. */
const simulatorEventKinds = [
  // Transport
  'view of a membership change',
  'view of a ring',
  'message delivered',
  'quorum reported after the view',
  'transport drain',
  'transport down',
  'transport up',
  'send rejected',
  'several messages lost together at a merge',
  'ring reformed with the same nodes',
  'ring that leaves reachable nodes out',
  'quorum reported before the view',
  'events lost with the daemon',
  'events read just before the daemon died',

  // Processes and daemons
  'process started',
  'process crashed',
  'process exited on its own',
  'process id used again',
  'process hung',
  'daemon died',
  'daemon started',
  'qdevice lost',
  'qdevice returned',
  'power lost',
  'most nodes lost power',

  // Network
  'connectivity changed',
  'connectivity restored',
  'node moved into a separate ring',
  'connection became one-way',
  'node slow to send',
  'node slow to receive',
  'daemon hung',

  // Direct channel
  'direct message delivered',
  'direct message lost',
  'direct message duplicated',
  'direct messages reordered',
  'direct connections changed',
  'direct channel cut',
  'direct channel silent',
  'direct channel slow',
  'ring lags behind the direct channel',

  // Slow nodes and storage
  'disk slow',
  'disk stays slow',
  'process stays slow',
  'disk full',
  'disk lost',
  'store lost, on disk or in memory',
  'fault forbidden by the fault model',
  'write done',
  'write failed',
  'failed write that reached the disk',
  'pending write survived a crash',
  'pending write lost at a crash',

  // Clocks
  'wall clock jumped',
  'clock drifts',
  'monotonic clock leapt',
  'timer fired',

  // Scheduling
  'client called',
  'function `disturb` called',
  'nothing to do: time passed',
] as const

export type WorldEventKind = (typeof simulatorEventKinds)[number] | (typeof modelEvents)[number]

export const worldEventKinds: readonly WorldEventKind[] = [...simulatorEventKinds, ...modelEvents]

export class Statistics<Kind extends string = WorldEventKind> {
  readonly #counts: Record<string, number> = {}

  /** @param kinds the expected kinds, which are reported with a count of 0 if they never occur */
  constructor(kinds: readonly Kind[]) {
    for (const kind of kinds) this.#counts[kind] = 0
  }

  count(kind: Kind, times = 1): void {
    this.#counts[kind] = (this.#counts[kind] ?? 0) + times
  }

  /** Returns how often this kind of event has occurred. */
  of(kind: Kind): number {
    return this.#counts[kind] ?? 0
  }

  add(other: Statistics<Kind>): void {
    for (const [kind, times] of other.entries()) this.count(kind, times)
  }

  entries(): [Kind, number][] {
    return Object.entries(this.#counts) as [Kind, number][]
  }

  /** Returns the expected kinds that have never occurred. */
  listMissing(): Kind[] {
    return this.entries()
      .filter(([, times]) => times === 0)
      .map(([kind]) => kind)
  }
}
