// The error that fails a simulated run. It names the violated rule, so that shrinking can tell whether a
// shorter run still fails for the same reason.

/**
 * The violated rule:
 *
 * - `I1` to `I13`: an invariant of docs/protocol/README.md.
 * - `R2.3`: a healthy voter looks as if its disk had gone back in time.
 * - `R5.12`: a participant has missed a message of its epoch.
 * - `R7.5`: a replica has counted a voter's ack that is above the limit in that voter's PROMISE.
 * - `R13.9`: a replica that knows that the states differ has gone on serving clients or firing timers.
 * - `stopped`: a replica has stopped, or has reported an obstacle that cannot occur in this run.
 * - `storage`: a write is inconsistent with the disk's contents, or a replica cannot load what it has stored.
 * - `machine`: a reducer has failed.
 * - `upgrade`: the group could not switch to the newest machine version, or has switched despite a hold.
 * - `your invariant`, `your check` and `your handler`: one of the caller's own functions.
 */
export type InvariantName =
  | `I${1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 13}`
  | 'R2.3'
  | 'R5.12'
  | 'R7.5'
  | 'R13.9'
  | 'stopped'
  | 'storage'
  | 'machine'
  | 'upgrade'
  | 'your invariant'
  | 'your check'
  | 'your handler'

export class Violation extends Error {
  readonly invariant: InvariantName

  constructor(invariant: InvariantName, message: string, options?: ErrorOptions) {
    super(`${invariant}: ${message}`, options)
    this.invariant = invariant
  }
}
