// A naive reference model of the replicated state. It copies the whole state
// for each command, and keeps timers and sessions in plain lists. Tests apply the same entries to the model
// and to `ReplicatedState`, and compare the outcomes.

import type { CommandsBody, EntryBody, ViewBody } from '../../model/entry.ts'
import type { Incarnation } from '../../model/identity.ts'
import { decode } from '../data/decode.ts'
import { encode } from '../data/encode.ts'
import type { Submitted } from '../machine.test-support.ts'

/** A command of the model. It gets a copy of the state, which it can change. */
export type NaiveCommand<State> = (state: State, input: unknown, schedule: NaiveSchedule) => unknown

/** Sets the timer `key` to run a command at `atMs`, or cancels it if `atMs` is `null`. */
export type NaiveSchedule = (key: string, atMs: number | null, sent?: Submitted) => void

export class NaiveRejection extends Error {}

/** An error that reducers throw in the tests to simulate a bug. */
export class Bug extends Error {}

interface NaiveTimer {
  readonly key: string
  readonly atMs: number
  readonly sent: Submitted
}

interface NaiveSession {
  readonly origin: Incarnation
  readonly nodeid: number
  readonly pid: number

  /** Index of the VIEW entry that opened the session. */
  readonly index: number

  /** The lowest sequence number whose response the process has not confirmed yet. */
  lowest: number

  /** Time at which the process left the view, or `null` while it is a member. */
  awaySinceMs: number | null

  /** The unconfirmed responses, by sequence number. */
  readonly responses: Map<number, string>
}

export class NaiveState<State> {
  state: State
  timeMs = 0
  timers: NaiveTimer[] = []
  sessions: NaiveSession[] = []

  readonly #reducers: { readonly [name: string]: NaiveCommand<State> }
  readonly #sessionTimeoutMs: number

  constructor(
    initial: State,
    reducers: { readonly [name: string]: NaiveCommand<State> },
    sessionTimeoutMs: number,
  ) {
    this.state = initial
    this.#reducers = reducers
    this.#sessionTimeoutMs = sessionTimeoutMs
  }

  /**
   * Applies an entry, and returns a line for each command's outcome, such as `3 result 7` or `4 expired`.
   *
   * @param commands the commands that `body.commands` holds in encoded form
   */
  apply(index: number, body: EntryBody, commands: readonly Submitted[]): string[] {
    this.timeMs = Math.max(this.timeMs, body.timeMs)
    this.#fireDueTimers()

    if (body.type === 'view') this.#applyView(index, body)
    if (body.type !== 'commands') return []

    return commands.map((command, offset) => {
      const number = body.first + offset
      const outcome = this.#applyCommand(body, command, number)
      return `${number} ${outcome}`
    })
  }

  #fireDueTimers(): void {
    const due = this.timers.filter(({ atMs }) => atMs <= this.timeMs).sort((a, b) => a.atMs - b.atMs)
    for (const timer of due) {
      // An earlier timer may have cancelled or replaced this one.
      if (!this.timers.includes(timer)) continue

      this.timers.splice(this.timers.indexOf(timer), 1)
      this.#run(timer.sent)
    }
  }

  #applyView(index: number, { members, participants }: ViewBody): void {
    const isPresent = (session: NaiveSession) =>
      members.some(
        ({ nodeid, pid, incarnation }) =>
          nodeid === session.nodeid && pid === session.pid && incarnation === session.origin,
      )

    // A session expires if its process was away too long, or if its node is in the view without it (R10.6).
    this.sessions = this.sessions.filter((session) => {
      const hasTimedOut =
        session.awaySinceMs !== null && this.timeMs - session.awaySinceMs > this.#sessionTimeoutMs
      const hasExited = !isPresent(session) && members.some(({ nodeid }) => nodeid === session.nodeid)
      return !hasTimedOut && !hasExited
    })

    for (const session of this.sessions) {
      session.awaySinceMs = isPresent(session) ? null : (session.awaySinceMs ?? this.timeMs)
    }

    // Each participant without a session gets a new one (R10.1).
    for (const { nodeid, pid, incarnation: origin } of participants) {
      if (!this.sessions.some((session) => session.origin === origin)) {
        this.sessions.push({ origin, nodeid, pid, index, lowest: 1, awaySinceMs: null, responses: new Map() })
      }
    }
  }

  #applyCommand(body: CommandsBody, command: Submitted, number: number): string {
    const session = this.sessions.find(
      ({ origin, index }) => origin === body.origin && index === body.session,
    )
    if (session === undefined) return 'expired'

    // Confirmed responses are dropped, and their commands are ignored from then on (R10.4).
    session.lowest = Math.max(session.lowest, body.lowest)
    for (const responded of session.responses.keys()) {
      if (responded < session.lowest) session.responses.delete(responded)
    }
    if (number < session.lowest) return 'ignored'

    // A command has no effect while an earlier one is missing (R10.5).
    for (let lower = session.lowest; lower < number; lower++) {
      if (!session.responses.has(lower)) return 'passed-over'
    }

    // A repeated command gets its first response, and does not run again (R10.4).
    const response = session.responses.get(number) ?? this.#run(command)
    session.responses.set(number, response)
    return response
  }

  /** Runs a command on copies, which replace the originals if it succeeds. */
  #run([name, input]: Submitted): string {
    const state = decode(encode(this.state)) as State
    let timers = [...this.timers]
    const schedule: NaiveSchedule = (key, atMs, sent) => {
      timers = timers.filter((timer) => timer.key !== key)
      if (atMs !== null && sent !== undefined) timers.push({ key, atMs, sent })
    }

    try {
      const result = this.#reducers[name]?.(state, decode(encode(input)), schedule)
      this.state = state
      this.timers = timers
      return `result ${JSON.stringify(result)}`
    } catch (error) {
      if (error instanceof Bug) return 'failed'
      if (!(error instanceof NaiveRejection)) throw error
      return `rejected ${error.message}`
    }
  }
}
