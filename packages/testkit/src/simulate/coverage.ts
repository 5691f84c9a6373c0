// A simulation passes even if a broken function never ran, so `simulate` and `simulateService` list such
// functions. Each has a label, such as `command add`, `timer expire` or `migrate`. An effect counts once its
// `done` ran.

import type { HistoryRecord, Machine } from '@quorate/core'
import { fullName } from '../report/transcript.ts'

/** Returns whether a command changes the settings of the machine or of a part, which runs `onSettings`. */
export function isSettingsCommand(name: string): boolean {
  return name.endsWith('$settings')
}

/** Tracks which functions of a machine one run calls. */
export class Coverage {
  readonly #machine: Machine
  readonly #called = new Set<string>()

  constructor(machine: Machine) {
    this.#machine = machine
  }

  /** Call this once for each record, in log order. */
  record(record: HistoryRecord): void {
    const { kind, name, outcome } = record
    // An invalid change of settings is rejected before it reaches `onSettings`.
    if (isSettingsCommand(name) && outcome.status !== 'done') return

    // The calls before an upgrade tested the functions of the previous version.
    if (kind === 'upgrade') this.#called.clear()

    const isHook = kind === 'upgrade' || kind === 'membership'
    this.#called.add(isHook ? name : `${kind} ${fullName(record)}`)
  }

  listNeverRan(): string[] {
    return listFunctions(this.#machine).filter((label) => !this.#called.has(label))
  }
}

/** Returns the sorted labels of a machine's functions, without those that Quorate adds for its own use. */
export function listFunctions({ functions, previous }: Machine): string[] {
  const { reducers, timers, effects, onMembership, migrate } = functions

  const labels = [
    ...Array.from(reducers.keys(), (name) => `command ${name}`),
    ...Array.from(timers.keys(), (name) => `timer ${name}`),
    ...Array.from(effects.keys(), (name) => `effect ${name}`),
  ]
  if (onMembership.length > 0) labels.push('onMembership')
  if (previous !== undefined && migrate !== undefined) labels.push('migrate')

  return labels.filter((label) => !label.includes('$') || isSettingsCommand(label)).sort()
}

/** Returns the lines that tell the user what is untested, if anything. */
export function describeNeverRan(neverRan: readonly string[] = []): string[] {
  if (neverRan.length === 0) return []

  const lines = [`No seed has run these: ${neverRan.join(', ')}`]
  if (neverRan.some((label) => /^(timer|effect) /.test(label))) {
    lines.push(
      'Let a client start them. In simulate, effects also need perform, and long timers need perform or check.',
    )
  }
  return lines
}
