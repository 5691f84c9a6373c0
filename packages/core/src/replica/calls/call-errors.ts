// Builds the errors that a replica reports. Each message says what happened and what to do about it.
//
// The error of a command also has an outcome, which tells the caller whether a retry is safe: `unapplied`
// means that the command has had no effect and never will, and `unknown` that it may have been applied or may
// still be.

import { inspect } from 'node:util'
import { messageOf, type Outcome, QuorateError, Rejection } from '../../errors.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { describeFunction, explain, type MachineFailure } from '../../machine/run/machine-failure.ts'
import type { Index } from '../../model/entry.ts'
import type { Member } from '../../model/identity.ts'
import type { StoredDigest } from '../../model/storage-record.ts'
import { newVersionAdvice, type Versions } from '../../model/versions.ts'
import { divergencesMax, divergencesWithinMs } from '../loop/divergence.ts'
import type { Obstacle } from '../members/obstacle.ts'
import { describeNodes, describeObstacle } from '../reports/describe.ts'
import type { CancelReason } from './call-options.ts'

/** The facts that explain why a replica is not taking part in its group. */
interface ParticipationStatus {
  readonly members: readonly Member[]
  readonly obstacle: Obstacle | null
  readonly catchingUp: { readonly from: Index; readonly to: Index } | null
}

const minuteMs = 60_000

// Failed calls

export function notAFunction(argumentName: string, value: unknown, example: string): QuorateError {
  return new QuorateError(
    'BadOption',
    `${argumentName} must be a function, such as ${example} (got ${inspect(value)})`,
  )
}

/** @param when completes the message, as in "The deadline passed before the read completed" */
export function callCancelled(
  reason: CancelReason,
  cause: unknown,
  when: string,
  outcome?: Outcome,
): QuorateError {
  const trigger = reason === 'DeadlineExceeded' ? 'The deadline passed' : 'The signal fired'
  return new QuorateError(reason, `${trigger} ${when}`, { cause, outcome })
}

export function overloaded(count: number, bytes: number): QuorateError {
  return new QuorateError(
    'Overloaded',
    `${count} commands with ${bytes} bytes in total are open. Try again when some of them have completed, ` +
      "or open the replica with overload: 'wait' or higher limits",
    { outcome: 'unapplied' },
  )
}

/** @param failure `null` if the outcome is a stored one, which does not include the reducer's error */
export function commandFailed(failure: MachineFailure | null): QuorateError {
  if (failure === null) {
    return new QuorateError(
      'CommandFailed',
      'The reducer threw an error. Nothing was changed. The error is not known here, ' +
        "because the command ran before this replica's snapshot, or on an earlier attempt. " +
        'Submit it as a new command to see the error',
      { outcome: 'unapplied' },
    )
  }

  const { name, error: cause } = failure
  return new QuorateError(
    'CommandFailed',
    `'${name}' failed: ${explain(cause)}. Nothing was changed. Check the input, and fix the reducer`,
    { cause, outcome: 'unapplied' },
  )
}

export function sessionExpired(): QuorateError {
  return new QuorateError(
    'SessionExpired',
    'The group expired the session of this process before the command completed, ' +
      'because the process was away for too long. Look at the state to see whether the command was applied',
    { outcome: 'unknown' },
  )
}

/** The error of a command that was in flight when the replica diverged, and whose outcome it cannot learn. */
export function lostByDivergence(): QuorateError {
  return new QuorateError(
    'Diverged',
    'The state of this replica differed from that of a majority of the voters, so it starts over. ' +
      'Once it is up to date, look at the state to see whether the command was applied',
    { outcome: 'unknown' },
  )
}

/** The error of a call that a halt prevents (R13.9). */
export function statesDiffer(outcome?: Outcome): QuorateError {
  return new QuorateError(
    'StatesDiffer',
    "The replicas' states differ, and no majority tells which is right, so commands and linearizable reads " +
      'are rejected. Do not restart any replica yet. Follow "The states differ" in docs/operate/incidents.md',
    { outcome },
  )
}

// Lost contact with the group

/** @param applied the last applied index. At 0, the state is only the machine's initial one. */
export function noQuorum(status: ParticipationStatus, applied: Index): QuorateError {
  const fallback = applied > 0 ? '. For the last known state, read replica.state' : ''
  return new QuorateError('NoQuorum', `No quorum: ${explainNotPrimary(status)}${fallback}`)
}

export function explainNotPrimary({ obstacle, members, catchingUp }: ParticipationStatus): string {
  if (obstacle?.reason === 'replaced') return describeObstacle(obstacle)
  if (members.length === 0) {
    return 'the local daemon is down, or has not reported any members yet. Check that it is running'
  }
  if (catchingUp !== null) {
    return `this replica is catching up, at entry ${catchingUp.from} of ${catchingUp.to}. Give it more time`
  }

  const nodeids = members.map(({ nodeid }) => nodeid)
  const reason =
    obstacle === null
      ? 'the members are agreeing on how to continue. If this lasts, see status.obstacle of the other replicas'
      : describeObstacle(obstacle)
  return `the view has ${describeNodes(nodeids)}; ${reason}`
}

export function startingOver(): QuorateError {
  return new QuorateError(
    'NoQuorum',
    "This replica has given up its state, and does not have the group's state yet. " +
      'Await replica.ready(), or check replica.hasState',
  )
}

/** The abort reason for an effect that this process is no longer allowed to perform. */
export function leaseExpired(): QuorateError {
  return new QuorateError(
    'Aborted',
    'The lease has expired, and another replica may perform the effect. ' +
      'This process was paused or cut off from its group',
  )
}

// Faults in the machine

export function describeMachineFailure(index: Index, { phase, name, error }: MachineFailure): string {
  const reason = explain(error)
  if (phase === 'migration') {
    return (
      `The state cannot be migrated: ${reason}. ` +
      'The group keeps its version. Start a build whose migrate works'
    )
  }

  const subject = describeFunction({ phase, name })
  return `${subject} failed at entry ${index}: ${reason}. Its changes were undone. Fix the machine`
}

/** The error of a replica whose replayed state does not match the digest that it stored earlier (R13.6). */
export function historyChanged(versions: Versions, { index, nodeVersion }: StoredDigest): QuorateError {
  return new QuorateError(
    'MachineChanged',
    `Replaying the stored log up to entry ${index} gives another state than this replica had, ` +
      'so confirmed results would change. The storage is unchanged. ' +
      nodeVersionHint(nodeVersion) +
      `If you changed a reducer, initial or limits, restore ${newVersionAdvice(versions.machine)}. ` +
      'If a majority still runs with this build, a reducer may not be deterministic: ' +
      'keep those nodes running, and start only this node with an empty data directory. ' +
      'If it then diverges, follow "The states differ" in docs/operate/incidents.md. ' +
      'If the old code is lost, or no node starts with it, follow "If you forget to raise the version" ' +
      `in the documentation, with --accept-history ${index} (in openReplica: acceptHistory)`,
  )
}

function nodeVersionHint(storedVersion: StoredDigest['nodeVersion']): string {
  if (storedVersion === process.version) return ''

  return (
    `Node.js has changed from ${storedVersion} to ${process.version}. A reducer may depend on that, ` +
    `for example if it stores the text of an error: try ${storedVersion} first. `
  )
}

export function snapshotFailed(cause: unknown): QuorateError {
  const code = cause instanceof QuorateError ? cause.code : 'MachineFailed'
  const reason = messageOf(cause)
  const hint = code === 'Unserializable' ? '. A reducer has changed the state without using its draft' : ''

  const message = `The machine's state cannot be encoded as a snapshot: ${reason}${hint}`
  return new QuorateError(code, message, { cause })
}

/** Returns the advice to append to the error of a replica that keeps diverging. */
export function divergedAgainHint(machine: Machine): string {
  return (
    ` This happened ${divergencesMax} times within ${divergencesWithinMs / minuteMs} minutes, ` +
    'although the replica started over. Find out what differs on this node: the build of the application, ' +
    'the version of Node.js, a variable or a file that a reducer reads, or a floating-point function. ' +
    previousVersionHint(machine) +
    'To find reducers that use clocks, randomness or I/O, set the option guard to true on all nodes. ' +
    'If nothing differs, test the RAM. Then open the replica again'
  )
}

function previousVersionHint({ name, previous }: Machine): string {
  if (previous === undefined) return ''
  return `Also check that 'previous' of machine '${name}' is exactly the definition that the older builds run. `
}

// Stack traces

/** Copies an error that fails several calls, so that each of them gets its own stack trace. */
export function copyError({ code, message, cause }: QuorateError, outcome?: Outcome): QuorateError {
  return new QuorateError(code, message, { cause, outcome })
}

/**
 * Replaces a rejection's stack frames, which only show the event loop, with the name of the command. If
 * nobody awaits the command, this trace is all that Node.js prints before it exits.
 */
export function withCommandName(rejection: Rejection, command: string): Rejection {
  const header = `${rejection.name}: ${rejection.message}`
  rejection.stack = `${header}\n    (the reducer '${command}' rejected the command)`
  return rejection
}

/**
 * Makes the stack trace of a failed call point to its caller, even if nobody awaits the result. This is used
 * only with the `guard` option, because it slows down every call and delays the response slightly, which can
 * make the caller's next command miss a batch.
 */
export function withCallerStack<T>(result: Promise<T>): Promise<T> {
  const callSite: { stack?: string } = {}
  Error.captureStackTrace(callSite, withCallerStack)

  return result.catch((error) => {
    if (error instanceof QuorateError || error instanceof Rejection) {
      const callerFrames = callSite.stack?.slice(stackHeader(callSite).length)
      error.stack = `${stackHeader(error)}${callerFrames}`
    }
    throw error
  })
}

/** Returns everything before the first frame of a stack trace. The message in it may span several lines. */
function stackHeader({ stack = '' }: { readonly stack?: string }): string {
  return stack.split('\n    at ', 1)[0] as string
}
