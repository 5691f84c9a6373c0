// A naive reference model of the replicated state. It copies the whole state
// for each command, and keeps timers and sessions in plain lists.

import type { CommandsBody, EntryBody, ViewBody } from '../../model/entry.ts'
import type { Incarnation } from '../../model/identity.ts'
import { decode } from '../data/decode.ts'
import { encode } from '../data/encode.ts'
import type { Submitted } from '../machine.test-support.ts'

/** A command of the model. It gets a copy of the state, which it can change. */
export type NaiveCommand<State> = (state: State, input: unknown, schedule: NaiveSchedule) => unknown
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
  readonly index: number
  lowest: number
  awaySinceMs: number | null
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

  /** @param sent the commands that `body.commands` holds in encoded form */
  apply(index: number, body: EntryBody, sent: readonly Submitted[]): string[] {
    this.timeMs = Math.max(this.timeMs, body.timeMs)
    this.#fire()

    if (body.type === 'view') this.#view(index, body)
    return body.type === 'commands' ? sent.map((command, offset) => this.#command(body, command, offset)) : []
  }

  #fire(): void {
    const due = this.timers.filter(({ atMs }) => atMs <= this.timeMs).sort((a, b) => a.atMs - b.atMs)
    for (const timer of due) {
      if (!this.timers.includes(timer)) continue
      this.timers.splice(this.timers.indexOf(timer), 1)
      this.#run(timer.sent)
    }
  }

  #view(index: number, { members, participants }: ViewBody): void {
    const isPresent = (session: NaiveSession) =>
      members.some(
        ({ nodeid, pid, incarnation }) =>
          nodeid === session.nodeid && pid === session.pid && incarnation === session.origin,
      )

    this.sessions = this.sessions.filter(
      (session) =>
        (session.awaySinceMs === null || this.timeMs - session.awaySinceMs <= this.#sessionTimeoutMs) &&
        (isPresent(session) || !members.some(({ nodeid }) => nodeid === session.nodeid)),
    )

    for (const session of this.sessions) {
      session.awaySinceMs = isPresent(session) ? null : (session.awaySinceMs ?? this.timeMs)
    }

    for (const { nodeid, pid, incarnation: origin } of participants) {
      if (!this.sessions.some((session) => session.origin === origin)) {
        this.sessions.push({ origin, nodeid, pid, index, lowest: 1, awaySinceMs: null, responses: new Map() })
      }
    }
  }

  #command(body: CommandsBody, command: Submitted, offset: number): string {
    const number = body.first + offset
    const session = this.sessions.find(
      ({ origin, index }) => origin === body.origin && index === body.session,
    )
    if (session === undefined) return `${number} expired`

    session.lowest = Math.max(session.lowest, body.lowest)
    for (const responded of session.responses.keys()) {
      if (responded < session.lowest) session.responses.delete(responded)
    }

    if (number < session.lowest) return `${number} ignored`
    for (let lower = session.lowest; lower < number; lower++) {
      if (!session.responses.has(lower)) return `${number} passed-over`
    }

    const response = session.responses.get(number) ?? this.#run(command)
    session.responses.set(number, response)
    return `${number} ${response}`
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
      Object.assign(this, { state, timers })
      return `result ${JSON.stringify(result)}`
    } catch (error) {
      if (error instanceof Bug) return 'failed'
      if (!(error instanceof NaiveRejection)) throw error
      return `rejected ${error.message}`
    }
  }
}
