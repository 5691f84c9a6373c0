// Replays one seed. If the run violates an invariant, it is *shrunk* to a shorter run with the same
// violation.

import {
  drawSetting,
  type Played,
  type ProtocolRunOptions,
  playProtocol,
  type SettingChoice,
  type Shrunk,
  shrinkProtocol,
} from '@quorate/testkit/internal/simulation'
import type { SeededFault } from '../../packages/core/seeded-faults/catalogue.ts'
import { loopWith } from '../../packages/core/seeded-faults/faulty-copy.ts'

type Setting = ReturnType<typeof drawSetting>

/** Number of lines that are kept from the end of a trace. */
const traceLines = 200

interface ReplayOptions {
  readonly seed: number
  readonly choice: SettingChoice
  readonly fault: SeededFault | undefined

  /** Whether to print the end of the trace. */
  readonly trace: boolean

  readonly json: boolean
}

/** Plays a seed and prints how the run ends. After a violation, the exit code of this process is 1. */
export async function replay({ seed, choice, fault, trace, json }: ReplayOptions): Promise<void> {
  const options = { ...choice, seed, Loop: await loopWith(fault) }
  const played = playProtocol({ ...options, ...(trace && { traceLines }) })
  const setting = drawSetting(seed, choice)

  if (played.violation !== undefined) process.exitCode = 1
  if (json) printJson(options, setting, played, trace)
  else printText(options, setting, played, trace)
}

function printText(options: ProtocolRunOptions, setting: Setting, played: Played, trace: boolean): void {
  console.log(`Setting: ${JSON.stringify(setting)}`)
  if (trace) console.log(played.trace.join('\n'))
  console.log(describeOutcome(played))

  if (played.violation === undefined) return
  if (played.invariant === 'error') console.log(played.error)

  const { plan, runs, isMinimal, again } = shrinkAndReplay(options, trace)
  const caveat = isMinimal ? '' : '; an even shorter run may exist'
  console.log(
    `\nA run of ${plan.steps.length} steps fails in the same way (the search took ${runs} runs${caveat}):`,
  )
  console.log(`{ seed: ${plan.seed}, steps: [${plan.steps.join(', ')}] }`)
  if (trace) console.log(again.trace.join('\n'))
  console.log(describeOutcome(again))
}

function describeOutcome({ violation, phase, steps, nowMs, digest, isWaiting }: Played): string {
  const outcome = violation ?? (isWaiting ? 'waits for the operator' : 'no violation')
  return `${outcome}\nPhase ${phase}, ${steps} steps, ${nowMs.toFixed(3)} virtual ms, digest ${digest}`
}

function printJson(options: ProtocolRunOptions, setting: Setting, played: Played, trace: boolean): void {
  const run = { seed: options.seed, setting, ...summarize(played) }
  if (played.violation === undefined) {
    console.log(JSON.stringify(run))
    return
  }

  const { again, ...shrunk } = shrinkAndReplay(options, trace)
  console.log(JSON.stringify({ ...run, shrunk: { ...shrunk, ...summarize(again) } }))
}

function summarize({ violation, phase, steps, nowMs, digest, isWaiting, error, trace }: Played) {
  const stack = error instanceof Error ? error.stack : undefined
  return { violation: violation ?? null, phase, steps, nowMs, digest, isWaiting, stack, trace }
}

/** Looks for a shorter run with the same violation, and plays it. */
function shrinkAndReplay(options: ProtocolRunOptions, trace: boolean): Shrunk & { readonly again: Played } {
  console.error('Looking for a shorter run that fails in the same way (up to 2000 runs) ...')
  const shrunk = shrinkProtocol(options)
  return { ...shrunk, again: playProtocol({ ...options, plan: shrunk.plan, ...(trace && { traceLines }) }) }
}
