// The form in which a snapshot stores a session.
//
// Most responses are plain results, which can be encoded as they are. The others are class instances or
// symbols, which cannot. They appear as `undefined` in the list of results, and separate lists record their
// positions.

import type { Index } from '../../model/entry.ts'
import type { Incarnation } from '../../model/identity.ts'
import { type CommandResponse, failedResponse, notCalled, RejectedResponse } from '../run/responses.ts'
import { Session } from './sessions.ts'

type SavedRejection = readonly [position: number, code: string, message: string, data: unknown]

type SavedResponses = readonly [
  results: readonly CommandResponse[],
  rejections: readonly SavedRejection[],
  /** Positions of the commands that failed. */
  failures: readonly number[],
  /** Positions of the commands that were meant for another version. Omitted if there are none. */
  uncalled?: readonly number[],
]

export type SavedSession = readonly [
  nodeid: number,
  pid: number,
  incarnation: Incarnation,
  index: Index,
  absentSinceMs: number | null,
  lowest: number,
  ...responses: SavedResponses,
]

interface SaveOptions {
  /** Whether to include the messages of rejections, which may differ between replicas (R13.8). */
  readonly withMessages: boolean
}

export function saveSession(session: Session, options: SaveOptions): SavedSession {
  const { process, index, absentSinceMs, lowest, responses } = session
  const { nodeid, pid, incarnation } = process
  return [nodeid, pid, incarnation, index, absentSinceMs, lowest, ...saveResponses(responses, options)]
}

export function restoreSession(saved: SavedSession): Session {
  const [nodeid, pid, incarnation, index, absentSinceMs, lowest, ...responses] = saved

  const session = new Session({ nodeid, pid, incarnation }, index, lowest, restoreResponses(responses))
  session.absentSinceMs = absentSinceMs
  return session
}

function saveResponses(responses: readonly CommandResponse[], { withMessages }: SaveOptions): SavedResponses {
  const results = responses.map((response) => (isResult(response) ? response : undefined))
  const rejections: SavedRejection[] = []
  const failures: number[] = []
  const uncalled: number[] = []

  for (const [position, response] of responses.entries()) {
    if (response instanceof RejectedResponse) {
      const message = withMessages ? response.message : ''
      rejections.push([position, response.code, message, response.data])
    } else if (response === failedResponse) {
      failures.push(position)
    } else if (response === notCalled) {
      uncalled.push(position)
    }
  }

  if (uncalled.length === 0) return [results, rejections, failures]
  return [results, rejections, failures, uncalled]
}

function restoreResponses([results, rejections, failures, uncalled = []]: SavedResponses): CommandResponse[] {
  const responses = [...results]

  for (const [position, code, message, data] of rejections) {
    responses[position] = new RejectedResponse(code, message, data)
  }
  for (const position of failures) responses[position] = failedResponse
  for (const position of uncalled) responses[position] = notCalled

  return responses
}

function isResult(response: CommandResponse): boolean {
  return !(response instanceof RejectedResponse) && typeof response !== 'symbol'
}
