// Linearizable reads (docs/protocol.md, section 12).

import { type Ballot, sameBallot } from '../model/ballot.ts'
import type { Process } from '../model/identity.ts'
import type { Probe, Seen } from '../wire/messages.ts'
import { epochOfVoter, participantOf, reachedByEnough } from './counting.ts'
import type { InputOf } from './input.ts'
import { send } from './output.ts'
import { waitsForTime } from './proposals.ts'
import type { InstalledState, State } from './state.ts'
import { estimateTime, followVoters, noteVoterTime, toMessageTime } from './time.ts'

/** Lets a read wait for the next PROBE, because it must not share one that was already sent (R12.4). */
export function onRead(state: State, { read }: InputOf<'read'>): void {
  state.waitingReads.push(read)
}

/** At adoption, schedules the reads that the last epoch left open. */
export function retryOpenReads(state: State): void {
  if (state.probe !== null) state.waitingReads.unshift(...state.probe.reads)
  state.probe = null
}

/** Sends a PROBE and a SEEN, if they are needed. Called at each flush. */
export function sendReads(state: State): void {
  const { active, installed, probe, waitingReads } = state
  if (installed === null) return
  const asks = waitingReads.length > 0 || waitsForTime(state, installed)
  if (active && probe === null && asks) sendProbe(state, installed)
  if (installed.owesSeen) sendSeen(state, installed)
}

function sendProbe(state: State, { install: { ballot } }: InstalledState): void {
  const number = ++state.lastProbe
  const timeMs = toMessageTime(estimateTime(state))
  state.probe = { number, timeMs, reads: state.waitingReads }
  state.waitingReads = []
  send(state, { type: 'probe', ballot, number, timeMs })
}

/** Answers the last PROBE of each reader. */
function sendSeen(state: State, installed: InstalledState): void {
  installed.owesSeen = false
  const probes = [...installed.probes].map(([reader, number]) => ({ reader, number }))
  const timeMs = toMessageTime(estimateTime(state))
  send(state, { type: 'seen', ballot: installed.install.ballot, probes, timeMs })
}

/** Notes a PROBE, to answer it at the next flush. For our own PROBE, the delivery counts as our SEEN (R12.2). */
export function onProbe(state: State, from: Process, probe: Probe): void {
  const { installed, self } = state
  const { ballot, number } = probe
  if (installed === null || !sameBallot(installed.install.ballot, ballot)) return
  noteVoterTime(state, from, probe)
  if (from.incarnation === self.incarnation) noteSeen(state, from, ballot, number)
  else if (participantOf(installed, self)?.role === 'voter' && participantOf(installed, from) !== undefined) {
    installed.probes.set(from.incarnation, number)
    installed.owesSeen = true
  }
}

export function onSeen(state: State, from: Process, seen: Seen): void {
  noteVoterTime(state, from, seen)
  const own = seen.probes.find(({ reader }) => reader === state.self.incarnation)
  if (own !== undefined) noteSeen(state, from, seen.ballot, own.number)
}

function noteSeen(state: State, from: Process, ballot: Ballot, number: number): void {
  epochOfVoter(state, from, ballot)?.seen.set(from.nodeid, number)
  answerReads(state)
}

/** Answers the reads of the current PROBE if enough voters have seen it, and the base is committed (R12.2, R12.3). */
export function answerReads(state: State): void {
  const { active, installed, probe, commit } = state
  if (!active || installed === null || probe === null) return
  if (commit < installed.install.base) return
  const { seen } = installed
  if (reachedByEnough(installed.install, (nodeid) => seen.get(nodeid) ?? 0) < probe.number) return
  state.probe = null
  followVoters(state, installed, probe)
  if (probe.reads.length > 0) state.outputs.push({ type: 'readable', reads: probe.reads })
}
