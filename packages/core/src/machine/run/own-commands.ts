// The commands of Quorate itself. Every process that Corosync admits can submit them with any input. So their
// input is checked: a malformed value in the state would stop every replica later (R14.10).

import { nodeidsProblem } from '../../check-options.ts'
import { badOption, Rejection } from '../../errors.ts'
import type { Process } from '../../model/identity.ts'
import { type CronTimes, timesPerSearch } from '../cron/cron.ts'
import { encode } from '../data/encode.ts'
import {
  concurrencyMax,
  type EffectOutcome,
  isReserved,
  leadership,
  type Offer,
  type Settlement,
} from '../effects/effects.ts'
import { checkLabels } from '../effects/labels.ts'
import { type MetadataChange, metadataConflict } from '../state/metadata.ts'
import { type DrainOrder, type ProcessReport, waitMsMax } from '../state/nodes.ts'
import type { EntryContext } from './context.ts'
import type { ReducerFunction } from './machine-functions.ts'

/** Maximum number of nodes that can be draining. No cluster has that many. */
const nodesMax = 1_000

export const ownCommands: ReadonlyMap<string, ReducerFunction> = new Map(
  Object.entries({
    $offer(_: unknown, offer: Offer, { effects, origin, now }: EntryContext) {
      checkOffer(offer)
      effects.offer(origin as Process, offer, now)
    },
    $settle(_: unknown, settlement: Settlement, { effects, origin, now }: EntryContext) {
      const { outcome, retryAfterMs } = settlement
      check(
        (outcome === null || isOutcome(outcome)) &&
          (retryAfterMs === null || isUpTo(waitMsMax, retryAfterMs)),
      )
      effects.settle(origin as Process, settlement, now)
    },
    $report(_: unknown, report: ProcessReport, { effects, origin }: EntryContext) {
      const { failureDetectionMs, isStopping, stateBytesMax } = report
      check(isUpTo(Number.MAX_SAFE_INTEGER, failureDetectionMs) && typeof isStopping === 'boolean')
      check(stateBytesMax === null || isUpTo(Number.MAX_SAFE_INTEGER, stateBytesMax))
      effects.nodes.report(origin as Process, report)
    },
    $drain(_: unknown, order: DrainOrder, { effects }: EntryContext) {
      const { nodeid, isDraining } = order
      check(nodeidsProblem([nodeid]) === null && typeof isDraining === 'boolean')
      check(!isDraining || effects.nodes.nodeids.length < nodesMax)
      effects.nodes.drain(order)
    },
    $metadata(_: unknown, { key, before, after }: MetadataChange, { metadata }: EntryContext) {
      check(typeof key === 'string' && (after === null || isJson(after)))
      const outcome = metadata.change({ key, before, after })
      if (outcome === 'conflict') throw new Rejection(metadataConflict)
      return outcome
    },
    $cron(_: unknown, found: readonly CronTimes[], { timers }: EntryContext) {
      for (const times of found) {
        check(areTimes(times))
        timers.addCronTimes(times)
      }
    },
  }) as [string, ReducerFunction][],
)

function checkOffer({ leaseMs, effects, labels }: Offer): void {
  check(isUpTo(waitMsMax, leaseMs) && labels instanceof Set)
  checkLabels([...labels], '$offer')
  for (const [name, { concurrency, attemptsIfLost }] of Object.entries(effects)) {
    check(
      (name === leadership || !isReserved(name)) &&
        isUpTo(concurrencyMax, concurrency) &&
        isUpTo(Number.MAX_SAFE_INTEGER, attemptsIfLost),
    )
  }
}

const isOutcome = (outcome: EffectOutcome): boolean =>
  outcome.status === 'failed'
    ? typeof outcome.error === 'string'
    : ['done', 'timed-out', 'lost', 'stopped'].includes(outcome.status)

/** Replicas later freeze the value recursively, so deep nesting could exhaust their stacks. */
function isJson(text: unknown): boolean {
  try {
    return typeof text === 'string' && encode(JSON.parse(text)).length > 0
  } catch (error) {
    if (error instanceof SyntaxError) return false
    throw error
  }
}

const areTimes = ({ searchedMs, times }: CronTimes): boolean =>
  Array.isArray(times) &&
  times.length <= timesPerSearch &&
  times.every((time) => typeof time === 'number' && time > searchedMs && time <= lastDateMs)

/** The last time that a `Date` can have. */
const lastDateMs = 8.64e15

const isUpTo = (most: number, value: unknown): boolean =>
  typeof value === 'number' && value >= 0 && value <= most

function check(isValid: boolean): void {
  if (!isValid) badOption('The input is malformed. Only Quorate itself should submit this command')
}
