// Errors of calls on a replica: what happened, whether the command can still be applied, and what to do.

import { inspect } from 'node:util'
import { messageOf, type Outcome, QuorateError, Rejection } from '../../errors.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { describeFunction, explain, type MachineFailure } from '../../machine/run/machine-failure.ts'
import type { Index } from '../../model/entry.ts'
import type { Member } from '../../model/identity.ts'
import type { StoredDigest } from '../../model/storage-record.ts'
import { newVersionAdvice, type Versions } from '../../model/versions.ts'
import type { Obstacle } from '../../protocol/output.ts'
import { divergencesMax, divergencesWithinMs } from '../loop/divergence.ts'
import { describeObstacle, nodes } from '../reports/describe.ts'
import type { GiveUpReason } from './call-options.ts'

export function overloaded(count: number, bytes: number): QuorateError {
  return new QuorateError(
    'Overloaded',
    `${count} commands with ${bytes} bytes in total are open. Try again when some of them have completed, or open the ` +
      "replica with overload: 'wait' or higher limits",
    { outcome: 'unapplied' },
  )
}

export function commandFailed(failure: MachineFailure | null): QuorateError {
  if (failure === null) {
    return new QuorateError(
      'CommandFailed',
      'The reducer threw an error. Nothing was changed. The error is not known here, because the command ran before ' +
        "this replica's snapshot, or as an earlier copy. Submit it as a new command to see the error",
      { outcome: 'unapplied' },
    )
  }
  const { name, error: cause } = failure
  const message = `'${name}' failed: ${explain(cause)}. Nothing was changed. Check the input, and fix the reducer`
  return new QuorateError('CommandFailed', message, { cause, outcome: 'unapplied' })
}

export function describeMachineFailure(index: Index, { phase, name, error }: MachineFailure): string {
  const why = explain(error)
  if (phase === 'migration') {
    return `The state cannot be migrated: ${why}. The group keeps its version. Start a build whose migrate works`
  }
  return `${describeFunction({ phase, name })} failed at entry ${index}: ${why}. Its changes were undone. Fix the machine`
}

/** The abort reason for an effect that this process may no longer perform. */
export const leaseEnded = (): QuorateError =>
  new QuorateError(
    'Aborted',
    'The lease has expired, and another replica may perform the effect. This process was paused or cut off from its group',
  )

export function sessionExpired(): QuorateError {
  return new QuorateError(
    'SessionExpired',
    'The group expired the session of this process before the command completed, because the process was away for ' +
      'too long. Look at the state to see whether the command was applied',
    { outcome: 'unknown' },
  )
}

/**
 * Error of a command sent before the replica diverged. A replica that starts over cannot learn the outcome.
 */
export function lostByDivergence(): QuorateError {
  return new QuorateError(
    'Diverged',
    'The state of this replica differed from that of a majority of the voters, so it starts over. Once it is up to ' +
      'date, look at the state to see whether the command was applied',
    { outcome: 'unknown' },
  )
}

/** The error of a replica whose replay gave another state at entry `index` than it had before (R13.6). */
export function historyChanged(versions: Versions, { index, nodeVersion }: StoredDigest): QuorateError {
  const upgrade =
    nodeVersion === process.version
      ? ''
      : `Node.js has changed from ${nodeVersion} to ${process.version}. A reducer may depend on that, for example ` +
        `if it stores the text of an error: try ${nodeVersion} first. `
  return new QuorateError(
    'MachineChanged',
    `Replaying the stored log up to entry ${index} gives another state than this replica had, so confirmed results ` +
      `would change. The storage is unchanged. ${upgrade}If you changed a reducer, initial or limits, restore ` +
      `${newVersionAdvice(versions.machine)}. If a majority still runs with this build, a reducer may not be ` +
      'deterministic: keep those nodes running, and start only this node with an empty data directory. If it then diverges, ' +
      'follow "If the states differ" in docs/core/failures.md. ' +
      'If the old code is lost, or no node starts with it, follow "If you forget to raise ' +
      `the version" in the documentation, with --accept-history ${index} (in openReplica: acceptHistory)`,
  )
}

export function snapshotFailed(cause: unknown): QuorateError {
  const code = cause instanceof QuorateError ? cause.code : 'MachineFailed'
  // `[5]` is the place of the machine's state within the snapshot.
  const why = messageOf(cause).replace('[5]', 'state')
  const hint = code === 'Unserializable' ? '. A reducer has changed the state without using its draft' : ''
  return new QuorateError(code, `The machine's state cannot be encoded as a snapshot: ${why}${hint}`, {
    cause,
  })
}

/** Says what to look for if starting over did not help. */
export function divergedAgainHint(machine: Machine): string {
  return (
    ` This happened ${divergencesMax} times within ${divergencesWithinMs / 60_000} minutes, although the replica started over. ` +
    'Find out what differs on this node: the build of the application, the version of Node.js, a variable or a file that a ' +
    `reducer reads, or a floating-point function. ${hintOnPrevious(machine)}To find reducers that ` +
    'use clocks, randomness or I/O, set the option guard to true on all nodes. If nothing differs, test the RAM. ' +
    'Then open the replica again'
  )
}

function hintOnPrevious({ name, previous }: Machine): string {
  if (previous === undefined) return ''
  return `Also check that 'previous' of machine '${name}' is exactly the definition that the older builds run. `
}

export function notAFunction(what: string, given: unknown, example: string): QuorateError {
  return new QuorateError(
    'BadOption',
    `${what} must be a function, such as ${example} (got ${inspect(given)})`,
  )
}

/** @param when end of the message, such as `before the read completed` */
export function givenUp(reason: GiveUpReason, cause: unknown, when: string, outcome?: Outcome): QuorateError {
  const why = reason === 'DeadlineExceeded' ? 'The deadline passed' : 'The signal fired'
  return new QuorateError(reason, `${why} ${when}`, { cause, outcome })
}

/** Returns the first line of a stack trace, or all lines of a message that has several. */
const headOf = ({ stack = '' }: { readonly stack?: string }): string =>
  stack.split('\n    at ', 1)[0] as string

/**
 * Names the command in the stack trace of its rejection, instead of the event loop. If nobody awaits the
 * command, Node.js ends the process, and prints only this trace.
 */
export function withCommandName(rejection: Rejection, command: string): Rejection {
  rejection.stack = `${rejection.name}: ${rejection.message}\n    (the reducer '${command}' rejected the command)`
  return rejection
}

/**
 * Makes the stack trace of an error show the call that failed, even if nobody awaits the response. This takes
 * time in each call, and delays each response a little, so the caller's next command can miss a batch.
 * Therefore it is used only with the option `guard`.
 */
export function withCallerStack<T>(result: Promise<T>): Promise<T> {
  const call: { stack?: string } = {}
  Error.captureStackTrace(call, withCallerStack)
  return result.catch((error) => {
    if (error instanceof QuorateError || error instanceof Rejection) {
      error.stack = `${headOf(error)}${call.stack?.slice(headOf(call).length)}`
    }
    throw error
  })
}

/** Copies an error, so that each call gets an error with its own stack trace. */
export function copyOf({ code, message, cause }: QuorateError, outcome?: Outcome): QuorateError {
  return new QuorateError(code, message, { cause, outcome })
}

export function needlessForce(): QuorateError {
  return new QuorateError(
    'Rejected',
    'Nothing is forced, because the group has a majority. To change its voters, use replica.admin.changeVoters',
  )
}

/** The known reasons why a replica takes no part in its group. */
interface Standing {
  readonly members: readonly Member[]
  readonly obstacle: Obstacle | null
  readonly catchingUp: { readonly from: Index; readonly to: Index } | null
}

export function noQuorum(standing: Standing): QuorateError {
  return new QuorateError(
    'NoQuorum',
    `No quorum: ${whyNotPrimary(standing)}. For the last known state, read replica.state`,
  )
}

export function whyNotPrimary({ obstacle, members, catchingUp }: Standing): string {
  if (members.length === 0) {
    return 'the local daemon is down, or has not reported any members yet. Check that it runs'
  }
  if (catchingUp !== null) {
    return `this replica is catching up, at entry ${catchingUp.from} of ${catchingUp.to}. Give it more time`
  }
  return `the view has ${nodes(members.map(({ nodeid }) => nodeid))}; ${obstacle === null ? noObstacle : describeObstacle(obstacle)}`
}

const noObstacle =
  'the members are agreeing on how to continue. If this lasts, see status.obstacle of the other replicas'

export const startingOver = (): QuorateError =>
  new QuorateError(
    'NoQuorum',
    "This replica has given up its state, and does not have the group's state yet. Await replica.ready(), or check replica.hasState",
  )
