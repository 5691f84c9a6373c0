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
    if (played.violation !== undefined) violations.push(describeViolation(seed, played))
    for (const [kind, times] of [...played.statistics.entries(), ...played.events.entries()]) {
      events[kind] = (events[kind] ?? 0) + times
    }
  }

  return { type: 'seeds', runs: count, steps, waiting, violations, events }
}

async function playFault({ fault, choice, seedsMax }: FaultJob): Promise<FaultResult> {
  const Loop = await loopWith(fault)

  for (let seed = 1; seed <= seedsMax; seed++) {
    const played = playProtocol({ ...choice, seed, Loop })

    // Only a violated invariant counts, because any other error may mean that the fault was written
    // incorrectly.
    const isNoticed = played.invariant !== undefined && played.invariant !== 'error'
    if (isNoticed && passesWithoutFault(seed, choice)) {
      return { type: 'fault', fault, seed, violation: describeViolation(seed, played) }
    }
  }

  return { type: 'fault', fault, seed: seedsMax, violation: null }
}

/** Returns whether the run succeeds without the fault. If not, the fault may not be the cause. */
function passesWithoutFault(seed: number, choice: FaultJob['choice']): boolean {
  const { violation, isWaiting } = playProtocol({ ...choice, seed })
  return violation === undefined && !isWaiting
}

/** Describes a violation. The text starts with the name of the invariant. */
function describeViolation(seed: number, played: Played): Violation {
  const invariant = String(played.invariant)
  const text = String(played.violation)
  return { seed, invariant, text: text.startsWith(invariant) ? text : `${invariant}: ${text}` }
}

serveJobs<Job, FaultResult | SeedsResult>((job) => (job.type === 'seeds' ? playSeeds(job) : playFault(job)))
