// The commands that Quorate itself submits to maintain effects, nodes, metadata and cron timers. Every
// machine has them, and they never touch the application's state.
//
// Any process that Corosync admits can submit these commands with any input. Each reducer therefore validates
// its input despite its declared type, because a malformed value in the state would later stop every replica
// (R14.10).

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
import { type DrainRequest, type ProcessReport, waitMsMax } from '../state/nodes.ts'
import type { EntryContext } from './context.ts'
import type { ReducerFunction } from './machine-functions.ts'

/** Maximum number of nodes that can be draining. No cluster has that many. */
const nodesMax = 1_000

/** The latest time that a `Date` can represent. */
const dateMsMax = 8.64e15

/** No time zone is a day away from UTC. */
const offsetMsMax = 86_400_000

const zoneRulesLengthMax = 32

const reducers = {
  /** A process offers to perform effects, which also renews its lease. */
  $offer(_state: unknown, offer: Offer, { effects, origin, now }: EntryContext) {
    checkOffer(offer)

    effects.offer(origin as Process, offer, now)
  },

  /** A worker reports how its attempt at an effect ended. */
  $settle(_state: unknown, settlement: Settlement, { effects, origin, now }: EntryContext) {
    const { outcome, retryAfterMs } = settlement
    check(outcome === null || isOutcome(outcome))
    check(retryAfterMs === null || isInRange(retryAfterMs, 0, waitMsMax))

    effects.settle(origin as Process, settlement, now)
  },

  /** A process reports its local configuration, and whether it is about to stop. */
  $report(_state: unknown, report: ProcessReport, { effects, origin }: EntryContext) {
    const { failureDetectionMs, isStopping, stateBytesMax } = report
    check(isInRange(failureDetectionMs, 0, Number.MAX_SAFE_INTEGER))
    check(typeof isStopping === 'boolean')
    check(stateBytesMax === null || isInRange(stateBytesMax, 0, Number.MAX_SAFE_INTEGER))

    effects.nodes.report(origin as Process, report)
  },

  /** Drains or resumes a node. */
  $drain(_state: unknown, request: DrainRequest, { effects }: EntryContext) {
    const { nodeid, isDraining } = request
    check(nodeidsProblem([nodeid]) === null)
    check(typeof isDraining === 'boolean')
    if (isDraining) check(effects.nodes.nodeids.length < nodesMax)

    effects.nodes.drain(request)
  },

  /** Changes a metadata record by compare-and-set. */
  $metadata(_state: unknown, { key, before, after }: MetadataChange, { metadata }: EntryContext) {
    check(typeof key === 'string')
    if (after !== null) checkJson(after)

    const outcome = metadata.change({ key, before, after })
    if (outcome === 'conflict') throw new Rejection(metadataConflict)
    return outcome
  },

  /** A replica supplies the upcoming times that it has computed for cron timers. */
  $cron(_state: unknown, results: readonly CronTimes[], { timers, rules }: EntryContext) {
    for (const { zone, ...plainResult } of results) {
      const result = rules.cronFollowsZoneRules && zone !== undefined ? { ...plainResult, zone } : plainResult
      checkCronTimes(result)
      timers.addCronTimes(result)
    }
  },
}

export const builtInCommands: ReadonlyMap<string, ReducerFunction> = new Map(
  Object.entries(reducers) as [string, ReducerFunction][],
)

function checkOffer({ leaseMs, effects, labels }: Offer): void {
  check(isInRange(leaseMs, 0, waitMsMax))
  check(labels instanceof Set)
  checkLabels([...labels], '$offer')

  for (const [name, { concurrency, attemptsIfLost }] of Object.entries(effects)) {
    check(name === leadership || !isReserved(name))
    check(isInRange(concurrency, 0, concurrencyMax))
    check(isInRange(attemptsIfLost, 0, Number.MAX_SAFE_INTEGER))
  }
}

function checkJson(text: string): void {
  check(typeof text === 'string')

  try {
    // Replicas later freeze the value recursively. `encode` rejects nesting that could exhaust their stacks.
    encode(JSON.parse(text))
  } catch (error) {
    if (error instanceof SyntaxError) throwMalformed()
    throw error
  }
}

function checkCronTimes({ searchedMs, times, zone }: CronTimes): void {
  const afterMs = zone?.replaces?.lastMs ?? searchedMs
  check(Array.isArray(times) && times.length <= timesPerSearch)
  check(times.every((time) => typeof time === 'number' && time > afterMs && time <= dateMsMax))
  if (zone === undefined) return

  const { rules, offsetsMs, replaces } = zone
  check(typeof rules === 'string' && rules.length <= zoneRulesLengthMax)
  check(times.length > 0 && Array.isArray(offsetsMs) && offsetsMs.length === times.length)
  check(offsetsMs.every((offsetMs) => isInRange(offsetMs, -offsetMsMax, offsetMsMax)))
  check(replaces === null || (Number.isFinite(replaces.lastMs) && Number.isFinite(replaces.fromMs)))
}

function isOutcome(outcome: EffectOutcome): boolean {
  if (outcome.status === 'failed') return typeof outcome.error === 'string'
  return ['done', 'timed-out', 'lost', 'stopped'].includes(outcome.status)
}

function isInRange(value: unknown, min: number, max: number): boolean {
  return typeof value === 'number' && value >= min && value <= max
}

function check(isValid: boolean): void {
  if (!isValid) throwMalformed()
}

function throwMalformed(): never {
  badOption('The input is malformed. Only Quorate itself should submit this command')
}
