// The table of everything that can be wrong with a replica or its group. A condition that holds is a problem
// in `status.problems`. The events, the metrics, the log and a service's status all follow from that list, so
// a new condition needs only a row here, and one in docs/operate/monitoring.md.
//
// Every reader of a service's status sees problems, so they point to errors instead of quoting them.

import { type Explanation, formatBytes, formatRoughDuration } from '@quorate/util'
import { userShare } from '../../machine/run/caller.ts'
import { findPoolBytesMax } from '../../machine/state/idempotency.ts'
import { allVoters, sameNodes } from '../../model/group.ts'
import type { EffectCount } from '../effects/counts.ts'
import {
  describeNodes,
  describeUnreachable,
  explainBlockedUpgrade,
  explainHalt,
} from '../reports/describe.ts'
import type { StatusFacts } from '../reports/status.ts'
import type { Warning, WarningOf } from '../reports/warnings.ts'
import type { Actions } from './actions.ts'
import { capitalize, explainOutage, findUnreadable, toFinding } from './outage.ts'

/** The latest warning of one kind. */
export interface PastWarning<W> {
  readonly warning: W
  readonly ageMs: number
  readonly epochsSince: number

  /** The version that the machine had at the time. */
  readonly version: number
}

/** The input of every condition. */
export interface Facts {
  readonly status: StatusFacts
  readonly actions: Actions
  readonly unhandledEffects: readonly Pick<EffectCount, 'name' | 'open'>[]

  /** Time since a check last found that the replica had applied another entry. */
  readonly idleMs: number

  /** The median delay of this process's recent timers; 0 while nobody listens for problems. */
  readonly timerDelayMs: number

  /** The latest `machine-failed` warning of a migration. `latest` returns those of the other functions. */
  readonly migrationFailure: PastWarning<WarningOf<'machine-failed'>> | undefined

  latest<Kind extends Warning['notice']>(notice: Kind): PastWarning<WarningOf<Kind>> | undefined
}

/** One case of a condition. */
export interface Occurrence extends Explanation {
  /** A more specific code than that of the row. */
  readonly code?: string

  /** Tells apart the cases that hold at the same time, such as by the names of their effects. */
  readonly key?: string

  /** The affected node, if a condition of the group concerns only one. */
  readonly node?: number
}

export interface Condition {
  readonly code: string

  /** True if the replica or the group does not work. */
  readonly isCritical: boolean

  /** `group` if all replicas find the same, because the condition follows from the view or the replicated state. */
  readonly scope: 'node' | 'group'

  /** The condition only counts once every check has found it for this long. Default: 0. */
  readonly forMs?: number

  find(facts: Facts): Occurrence | readonly Occurrence[] | false
}

/** A disk or a node that lags by more than this is too slow. */
export const lagMsMax = 5_000

const slowWriteMs = 500
const slowTimerDelayMs = 200
const lateTimerMs = 2_000

/** Nothing signals that a failed function works again, so a failure is shown long enough to trigger an alert. */
const failureVisibleMs = 3_600_000

/** This is below `userShare`, where a service's users can no longer add data. */
const nearlyFullStateFraction = 0.7

/** A single client can fill only half a pool of idempotency keys. */
const nearlyFullPoolFraction = 0.9

const slowDiskHint = 'Check the disk, and what else uses it'
const largerHeapHint =
  'restart each voter with a larger heap (NODE_OPTIONS=--max-old-space-size=MB). See the setting limits.stateBytesMax'

/** Critical conditions come first, and causes before their effects. */
export const conditions: readonly Condition[] = [
  {
    code: 'slow-disk',
    isCritical: true,
    scope: 'node',
    find: ({ status: { ended, stored } }) =>
      ended === null &&
      stored !== null &&
      stored.waitingMs > lagMsMax && {
        message: `A write has waited for the disk for ${formatRoughDuration(stored.waitingMs)}`,
        hint: slowDiskHint,
      },
  },
  {
    // `explainOutage` chooses the code, such as `catching-up` or the reason of the obstacle.
    code: 'no-quorum',
    isCritical: true,
    scope: 'node',
    find: ({ status, actions }) => hasOutage(status) && explainOutage(status, actions),
  },
  {
    code: 'strangers',
    isCritical: true,
    scope: 'node',
    find: ({ status, actions }) =>
      !hasOutage(status) &&
      status.conflict !== null &&
      toFinding('This node serves one of several histories', status.conflict, actions),
  },
  {
    code: 'unreadable',
    isCritical: true,
    scope: 'node',
    find({ status, actions }) {
      const unreadable = status.ended === null ? findUnreadable(status) : null
      if (unreadable === null) return false

      const isCauseOfOutage = hasOutage(status) && explainOutage(status, actions).code === 'unreadable'
      return !isCauseOfOutage && toFinding('The builds are incompatible', unreadable, actions)
    },
  },
  {
    code: 'slow-consumer',
    isCritical: true,
    scope: 'node',
    find: ({ status }) =>
      status.slowConsumers.slice(0, 1).map(({ pid, name }) => ({
        message: `Process ${pid} (${name}) does not read its messages, which fill the RAM of this node`,
        hint: 'Stop it',
      })),
  },
  {
    code: 'diverged',
    isCritical: true,
    scope: 'node',
    find: ({ status: { divergences } }) =>
      divergences > 0 && {
        message: `The state has differed from that of the majority, and was replaced. Number of times since the service started: ${divergences}`,
        hint: 'Look for a bug in the application, and restart the service',
      },
  },
  {
    code: 'states-differ',
    isCritical: true,
    scope: 'node',
    find({ status, latest, actions }) {
      const halt = status.statesDiffer ? latest('states-differ') : undefined
      return halt !== undefined && explainHalt(halt.warning, actions)
    },
  },
  {
    code: 'silent',
    isCritical: true,
    scope: 'group',
    find({ status }) {
      // The explanation of an outage already names the missing voters.
      if (hasOutage(status)) return false

      const absent = allVoters(status.voters).filter(
        (voter) => !status.members.some(({ nodeid }) => nodeid === voter),
      )
      return absent.map((node) => ({
        node,
        message: capitalize(describeUnreachable([node])),
        hint: 'Start the replica and Corosync there, or restore the network',
      }))
    },
  },
  {
    code: 'clocks-disagree',
    isCritical: false,
    scope: 'node',
    find: ({ status }) =>
      status.hasDisputedClock && {
        message: "The voters' clocks differ by a minute or more, and too few agree to tell which is right",
        hint: 'Check the clocks of all hosts, and synchronize them with NTP',
      },
  },
  {
    code: 'wrong-clock',
    isCritical: false,
    scope: 'node',
    find: ({ status }) =>
      status.hasWrongClock && {
        message: "The clock of this host differs from the group's time by a minute or more",
        hint: 'Synchronize it with NTP. If it is right, correct the clocks of the other hosts',
      },
  },
  {
    code: 'slow-process',
    isCritical: false,
    scope: 'node',
    find: ({ timerDelayMs }) =>
      timerDelayMs >= slowTimerDelayMs && {
        message: `The service is slow: its timers are late by ${Math.round(timerDelayMs)} ms`,
        hint: 'Check the CPU load, CPU limits and swapping of this host',
      },
  },
  {
    code: 'slow-disk',
    isCritical: false,
    scope: 'node',
    find({ status: { stored }, timerDelayMs }) {
      if (stored === null || stored.writeMs < slowWriteMs) return false

      // A slow process also sees its writes complete late, and a write that hangs is critical.
      if (timerDelayMs >= slowTimerDelayMs || stored.waitingMs > lagMsMax) return false
      return {
        message: `The disk is slow: a write takes ${Math.round(stored.writeMs)} ms`,
        hint: slowDiskHint,
      }
    },
  },
  {
    code: 'machine-failed',
    isCritical: false,
    scope: 'node',
    find({ latest, actions }) {
      const failure = latest('machine-failed')
      if (!isRecent(failure)) return false

      const { name, index } = failure.warning
      return {
        message: `The machine's function '${name}' has failed at entry ${index}, and its changes were undone`,
        hint: capitalize(actions.findError),
      }
    },
  },
  {
    code: 'leading-failed',
    isCritical: false,
    scope: 'node',
    find: ({ latest, actions }) =>
      isRecent(latest('leading-failed')) && {
        message: 'The background work of the leader has failed within the last hour',
        hint: capitalize(actions.findError),
      },
  },
  {
    code: 'migration-failed',
    isCritical: false,
    scope: 'node',
    find: ({ status: { versions }, migrationFailure, actions }) =>
      migrationFailure?.version === versions.machine && {
        message: `The migration of the state has failed, so the group stays at version ${versions.machine}`,
        hint: `${capitalize(actions.findError)}, and deploy a corrected build`,
      },
  },
  {
    code: 'upgrade-blocked',
    isCritical: false,
    scope: 'node',
    find({ latest }) {
      // While the upgrade is blocked, each round's coordinator warns again just before the new epoch starts.
      const blocked = latest('upgrade-blocked')
      return blocked !== undefined && blocked.epochsSince <= 1 && explainBlockedUpgrade(blocked.warning)
    },
  },
  {
    code: 'voters-differ',
    isCritical: false,
    scope: 'node',
    find({ status, latest, actions }) {
      const warning = latest('voters-differ')?.warning
      if (warning === undefined || !sameNodes(status.voters.nodeids, warning.voters)) return false

      const { voters, configured } = warning
      const fix =
        status.voters.policy === 'majority' ? actions.changeVoters : actions.recoverVoters(configured)
      return {
        message: `The voters are ${describeNodes(voters)}, but the configuration has ${describeNodes(configured)}`,
        hint: `Correct the configuration, or ${fix}`,
      }
    },
  },
  {
    code: 'memory-nearly-full',
    isCritical: false,
    scope: 'group',
    find({ status }) {
      const { bytes, bytesMax } = status.memory
      if (bytes < nearlyFullStateFraction * bytesMax) return false

      const usage = `The replicated state takes ${formatBytes(bytes)} of ${formatBytes(bytesMax)}`
      const hint = `Delete data, or ${largerHeapHint}`

      if (bytes >= bytesMax) {
        return { code: 'memory-full', message: `${usage}. Commands that add data are rejected`, hint }
      }
      if (bytes < userShare * bytesMax) return { message: usage, hint }
      return { message: `${usage}. Only the group's own identities can add data`, hint }
    },
  },
  {
    code: 'idempotency-nearly-full',
    isCritical: false,
    scope: 'group',
    find({ status: { memory } }) {
      const bytesMax = findPoolBytesMax(memory.bytesMax)
      const pools = Object.entries(memory.idempotencyPools)

      return pools
        .filter(([, bytes]) => bytes >= nearlyFullPoolFraction * bytesMax)
        .map(([key, bytes]) => {
          const usage = `The idempotency keys of ${key} take ${formatBytes(bytes)} of ${formatBytes(bytesMax)}`
          const hint = `Wait until keys expire, or ${largerHeapHint}`

          if (bytes < bytesMax) {
            return { key, message: `${usage}. Their commands with new keys may be rejected`, hint }
          }
          return {
            key,
            code: 'idempotency-full',
            message: `${usage}. Their commands with new keys are rejected`,
            hint,
          }
        })
    },
  },
  {
    code: 'timers-late',
    isCritical: false,
    scope: 'group',
    // Timers are briefly late after every outage.
    forMs: 2_000,
    // No timer can fire while nothing is applied, which has its own problem and needs different advice.
    find: ({ status: { timers }, idleMs }) =>
      timers.lateMs >= lateTimerMs &&
      idleMs < lateTimerMs && {
        message: `Timers run ${formatRoughDuration(timers.lateMs)} late, which delays schedules and the expiry of leases`,
        hint: 'Delete frequent jobs or timers, or let them run less often',
      },
  },
  {
    code: 'timers-postponed',
    isCritical: false,
    scope: 'group',
    find: ({ status: { timers } }) =>
      timers.postponed > 0 && {
        message: `The effects, the timers or the users' share of the memory have reached their limit, which postpones ${timers.postponed} of the timers`,
        hint: 'Check that a node performs the effects. Otherwise delete data, or cancel timers',
      },
  },
  {
    // Effects that only wait for a label, for room or for the end of a drain often do so on purpose.
    code: 'effects-unhandled',
    isCritical: false,
    scope: 'group',
    // This is long enough for the only node with a handler to restart.
    forMs: 120_000,
    find: ({ unhandledEffects }) =>
      unhandledEffects.map(({ name, open }) => ({
        key: name,
        message: `No present node has a handler for the effect '${name}'. Number of effects that wait: ${open}`,
        hint: 'Start a node that performs it, or add its handler to perform',
      })),
  },
]

/** A halt has its own condition, because it can also last while the replica has no quorum. */
function hasOutage({ availability }: StatusFacts): boolean {
  switch (availability) {
    case 'serving':
    case 'agreeing':
    case 'halted':
      return false
    case 'catching-up':
    case 'blocked':
    case 'down':
    case 'stopped':
      return true
  }
}

function isRecent<W>(past: PastWarning<W> | undefined): past is PastWarning<W> {
  return past !== undefined && past.ageMs < failureVisibleMs
}
