// Runs many seeds on all cores, and prints the violations and how often each kind of event occurred.

import { runJobs } from '@quorate/testkit/internal/simulation'
import { type Job, type SeedsJob, type SeedsResult, type Violation, worker } from './worker-jobs.ts'

const seedsPerJob = 20
const progressMs = 5000

/** Maximum number of violations that are printed. All are counted. */
const shownMax = 20

interface SeedsOptions extends Pick<SeedsJob, 'from' | 'choice' | 'fault'> {
  readonly seeds: number
  readonly jobs: number

  /** Options that a command needs, besides `--seed`, to play one of the runs again. */
  readonly replayOptions: string

  readonly json: boolean
}

interface Total {
  runs: number
  steps: number

  /** Seeds of the runs that needed an operator to continue. */
  readonly waiting: number[]

  readonly violations: Violation[]
  readonly events: Record<string, number>
}

/** Plays the seeds and prints a summary. A violation sets the exit code 1. */
export async function playSeeds(options: SeedsOptions): Promise<void> {
  const total: Total = { runs: 0, steps: 0, waiting: [], violations: [], events: {} }
  const startedAt = performance.now()

  const report = (): void => console.error(formatProgress(total, options, performance.now() - startedAt))
  const timer = setInterval(report, progressMs)
  try {
    await runJobs<Job, SeedsResult>(worker, splitIntoJobs(options), options.jobs, (result) => {
      for (const violation of addResult(total, result)) console.error(describeViolation(violation, options))
    })
  } finally {
    clearInterval(timer)
  }

  const tookMs = performance.now() - startedAt
  if (options.json) console.log(JSON.stringify(summarize(total, tookMs)))
  else print(total, options, tookMs)

  process.exitCode = total.violations.length > 0 ? 1 : 0
}

function* splitIntoJobs({ seeds, from, choice, fault }: SeedsOptions): Generator<Job> {
  for (let first = from; first < from + seeds; first += seedsPerJob) {
    yield { type: 'seeds', from: first, count: Math.min(seedsPerJob, from + seeds - first), choice, fault }
  }
}

/** Adds a result to the total. Returns its violations to print, at most `shownMax` overall. */
export function addResult(
  total: Total,
  { runs, steps, waiting, violations, events }: SeedsResult,
): readonly Violation[] {
  const before = total.violations.length

  total.runs += runs
  total.steps += steps
  total.waiting.push(...waiting)
  total.violations.push(...violations)
  for (const [kind, count] of Object.entries(events)) total.events[kind] = (total.events[kind] ?? 0) + count

  return total.violations.slice(before, shownMax)
}

function formatProgress({ runs, steps, violations }: Total, { seeds }: SeedsOptions, tookMs: number): string {
  return `${runs} of ${seeds} seeds, ${perSecond(steps, tookMs)} steps/s, ${violations.length} violations`
}

const perSecond = (count: number, tookMs: number): number => Math.round((count / tookMs) * 1000)

/** Returns the kinds of events that never occurred. */
const findMissingEvents = ({ events }: Total): string[] =>
  Object.keys(events).filter((kind) => events[kind] === 0)

function summarize(total: Total, tookMs: number) {
  const { runs, steps, waiting, violations, events } = total

  return {
    seeds: runs,
    steps,
    tookMs: Math.round(tookMs),
    seedsPerS: perSecond(runs, tookMs),
    stepsPerS: perSecond(steps, tookMs),
    waiting: waiting.toSorted((a, b) => a - b),
    violations: violations.toSorted((a, b) => a.seed - b.seed),
    holes: findMissingEvents(total),
    events,
  }
}

/** Describes a violation, with the command that shows it again. */
const describeViolation = ({ seed, text }: Violation, { replayOptions }: SeedsOptions): string =>
  `Seed ${seed}: ${text}\n  npm run simulate -- --seed ${seed}${replayOptions} --trace`

function print(total: Total, options: SeedsOptions, tookMs: number): void {
  const { seeds, steps, seedsPerS, stepsPerS, waiting, violations, holes } = summarize(total, tookMs)

  for (const [kind, count] of Object.entries(total.events)) {
    console.log(`${String(count).padStart(12)}  ${kind}`)
  }
  console.log(`\nEvents that never occurred, and so were not tested: ${holes.join('; ') || 'none'}`)
  console.log(`Runs that needed an operator to continue: ${waiting.length}${formatSeedList(waiting)}`)

  for (const violation of violations.slice(0, shownMax)) {
    console.log(`\n${describeViolation(violation, options)}`)
  }
  console.log(
    `\n${seeds} seeds, ${steps} steps, ${violations.length} violations; ${seedsPerS} seeds/s, ${stepsPerS} steps/s, ${Math.round(tookMs / 1000)} s`,
  )
}

const formatSeedList = (seeds: readonly number[]): string =>
  seeds.length === 0 ? '' : ` (seeds ${seeds.slice(0, shownMax).join(', ')})`
