// Formats the counts that `quorate-simulate` prints when it finishes.

import type { CommandCounts } from '../command-counts.ts'
import type { ReplicaEventKind } from '../replicas/event-kinds.ts'
import type { WorldEventKind } from '../world/statistics.ts'

type EventCounts = Readonly<Record<string, number>>
type EventLabels = Readonly<Partial<Record<ReplicaEventKind | WorldEventKind, string>>>

const headingWidth = 9
const countWidth = 12

/** For each line of the overview: its heading, and the label that follows the count of each event. */
const overviewLines: Readonly<Record<string, EventLabels>> = {
  Commands: {
    'write confirmed': 'completed',
    'command rejected': 'of them rejected',
    'outcome unknown': 'without a known outcome',
  },
  Reads: { 'read confirmed': 'completed' },
  Timers: { 'timer fired inside the machine': 'log entries at which timers fired' },
  Faults: {
    'process crashed': 'processes crashed',
    'process hung': 'hung',
    'daemon died': 'daemons died',
    'power lost': 'nodes lost power',
    'disk lost': 'disks lost',
    'connectivity changed': 'new or changed network partitions',
  },
}

/** Returns a few lines that say what the clients did and which faults occurred. */
export function formatOverview(events: EventCounts): string[] {
  // Only `simulate` counts the events that the overview needs. `simulateService` has different events.
  if (!('write confirmed' in events)) return formatAllEvents(events)

  return Object.entries(overviewLines).map(([heading, labels]) => {
    const counts = Object.entries(labels).map(([kind, label]) => `${events[kind] ?? 0} ${label}`)
    return `${heading.padEnd(headingWidth)} ${counts.join(', ')}`
  })
}

/** Returns a line for each kind of event that occurred, including the protocol's internal events. */
export function formatAllEvents(events: EventCounts): string[] {
  return Object.entries(events)
    .filter(([, count]) => count > 0)
    .sort()
    .map(([kind, count]) => formatRow(count, kind))
}

export function formatCommands(commands: CommandCounts): string[] {
  return Object.entries(commands).map(([name, { submitted, succeeded }]) =>
    formatRow(succeeded, `of ${submitted} calls of ${name} have succeeded`),
  )
}

function formatRow(count: number, label: string): string {
  return `${String(count).padStart(countWidth)}  ${label}`
}
