// A worker process that plays jobs and returns their results.

import { type Played, playProtocol, serveJobs } from '@quorate/testkit/internal/simulation'
import { loopWith } from '../../packages/core/seeded-faults/faulty-copy.ts'
import type { FaultJob, FaultResult, Job, SeedsJob, SeedsResult, Violation } from './worker-jobs.ts'

async function playSeeds({ from, count, choice, fault }: SeedsJob): Promise<SeedsResult> {
  const Loop = await loopWith(fault)
  const waiting: number[] = []
  const violations: Violation[] = []
  const events: Record<string, number> = {}
  let steps = 0
  for (let seed = from; seed < from + count; seed++) {
    const played = playProtocol({ ...choice, seed, Loop })
    steps += played.steps
    if (played.isWaiting) waiting.push(seed)
    if (played.violation !== undefined) violations.push(violationIn(seed, played))
    for (const [kind, times] of [...played.statistics.entries(), ...played.events.entries()]) {
      events[kind] = (events[kind] ?? 0) + times
    }
  }
  return { type: 'seeds', runs: count, steps, waiting, violations, events }
}

async function playFault({ fault, choice, seedsMax }: FaultJob): Promise<FaultResult> {
  const Loop = await loopWith(fault)
  let seed = 0
  let violation: Violation | null = null
  while (violation === null && seed < seedsMax) {
    seed += 1
    const played = playProtocol({ ...choice, seed, Loop })
    // Only a violated invariant counts. Any other error may come from a fault that was written incorrectly.
    const isNoticed = played.invariant !== undefined && played.invariant !== 'error'
    if (isNoticed && isClean(seed, choice)) violation = violationIn(seed, played)
  }
  return { type: 'fault', fault, seed, violation }
}

/** Returns whether the run succeeds without the fault. If not, the fault may not be the cause. */
function isClean(seed: number, choice: FaultJob['choice']): boolean {
  const { violation, isWaiting } = playProtocol({ ...choice, seed })
  return violation === undefined && !isWaiting
}

/** Describes a violation. The text begins with the name of the invariant. */
function violationIn(seed: number, played: Played): Violation {
  const invariant = String(played.invariant)
  const text = String(played.violation)
  return { seed, invariant, text: text.startsWith(invariant) ? text : `${invariant}: ${text}` }
}

serveJobs<Job, FaultResult | SeedsResult>((job) => (job.type === 'seeds' ? playSeeds(job) : playFault(job)))
