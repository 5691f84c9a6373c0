// Each row plays one call: the replies to its attempts with their times, and what the call must do after
// each.

import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { Interruption, Silence } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'
import { NoResponse } from '../channels/transport.ts'
import { failureOf } from '../errors.ts'
import type { NodeResponse } from '../request.ts'
import { type CallTerms, createRetryState, type Decision, decide } from './decide.ts'
import { policies } from './policies.ts'

const nodes = ['a', 'b', 'c'].map((url) => ({ url }) as Node)

const fromProxy = (status: number): NodeResponse => ({ url: '', status, body: null })
const fromNode = (status: number, code: string, outcome?: string): NodeResponse => ({
  ...fromProxy(status),
  isOwn: true,
  body: { error: { code, message: '', outcome } },
})

const result: NodeResponse = { ...fromProxy(200), isOwn: true, body: { result: 1 } }
const refused = new NoResponse('', false)
const reset = new NoResponse('', true)
const silent = new Silence('', true)
const interrupted = new Interruption('', true)
const noQuorum = fromNode(503, 'no-quorum', 'unapplied')
const waited = fromNode(504, 'deadline-exceeded', 'unknown')
const unauthorized = fromNode(401, 'unauthorized')
const soldOut = fromNode(409, 'sold-out', 'unapplied')
const expired = fromNode(409, 'command-expired', 'unapplied')
const full = fromNode(429, 'too-many-streams')

/**
 * The defaults: a plain call with one URL, of a client that has met a node before, and whose credentials are
 * fixed.
 */
interface Setting extends Partial<CallTerms> {
  readonly urls?: number
  readonly hasMetNode?: false
  readonly hasNewCredentials?: true
  readonly isFallback?: true

  /** True if another call has taken the client to the next URL during each attempt. */
  readonly isLeftBehind?: true
}

type Step = readonly [seconds: number, reply: NodeResponse | NoResponse, expected: string]

const numbered: Setting = { policy: policies.numbered, idempotency: 'number' }
const endless: Setting = { untilMs: Number.POSITIVE_INFINITY, stalledUntilMs: Number.POSITIVE_INFINITY }

const rows: Readonly<Record<string, readonly [Setting, ...Step[]]>> = {
  'C3.1: a result counts even after the deadline': [{}, [99, result, 'return unapplied']],
  "C3.10: another server's success is no result": [{}, [0, { ...result, isOwn: false }, 'leave, pause 50']],
  'C3.2: a token is renewed once in a row': [
    { hasNewCredentials: true },
    [0, unauthorized, 'renew-credentials'],
    [0, noQuorum, 'leave, pause 50'],
    [1, unauthorized, 'renew-credentials'],
    [1, unauthorized, 'return unapplied'],
  ],
  "C3.2: a node's 403 renews nothing": [
    { hasNewCredentials: true },
    [0, fromNode(403, 'forbidden'), 'return unapplied'],
  ],
  'C3.2: an interrupted wait is repeated until its deadline': [
    {},
    [1, interrupted, 'repeat'],
    [60, interrupted, 'unavailable unknown'],
  ],
  'C3.3: an error code is not looked up in a prototype': [
    {},
    [0, fromNode(409, 'constructor'), 'return unapplied'],
  ],
  'C3.3: a corrected request is repeated': [
    { policy: policies.wait({ 'sold-out': 'repeat', otherwise: 'return' }) },
    [0, soldOut, 'repeat'],
    [0, soldOut, 'repeat'],
  ],
  'C3.3: a new stream searches for room six times': [
    { policy: policies.stream('call', 'new') },
    ...[50, 100, 200, 200, 200].map((ms): Step => [0, full, `searching, pause ${ms}`]),
    [0, full, 'return unapplied'],
  ],
  'C3.3: a resumed stream does not search for room': [
    { policy: policies.stream('call', 'resumed') },
    [0, full, 'return unapplied'],
  ],
  'C3.3: a renewal insists until its lease is gone': [
    { ...endless, policy: policies.renewal('sold-out', 0) },
    [99, unauthorized, 'searching, pause 50'],
    [99, soldOut, 'return unapplied'],
  ],
  'C3.3: a pinned renewal stays, and ends with the last rejection': [
    { urls: 3, policy: policies.renewal('gone', 0, nodes[0]) },
    [0, soldOut, 'pinned, pause 50'],
    [10, soldOut, 'sold-out unapplied'],
  ],
  "C3.4: a fallback's denial is no rejection": [{ isFallback: true }, [0, unauthorized, 'leave, pause 50']],
  'C3.6: each URL is asked, even after the deadline': [
    { urls: 3 },
    [11, refused, 'leave, pause 0'],
    [11, refused, 'leave, pause 0'],
    [11, refused, 'unavailable unapplied'],
  ],
  'C3.7: a node that is cut off gets 10 s': [
    {},
    [9, noQuorum, 'leave, pause 50'],
    [10, noQuorum, 'unavailable unapplied'],
  ],
  'C3.7: a stalled group gets 60 s': [
    {},
    [10, waited, 'leave, pause 50'],
    [59, waited, 'leave, pause 100'],
    [60, waited, 'unavailable unknown'],
  ],
  'C3.7: the handshake after a stall gets 5 s': [
    {},
    [10, waited, 'leave, pause 50'],
    [20, noQuorum, 'leave, pause 100'],
    [24, noQuorum, 'leave, pause 200'],
    [25, noQuorum, 'unavailable unknown'],
  ],
  'C3.7: a node that stays silent hangs': [
    {},
    [10, silent, 'leave, pause 50'],
    [14, silent, 'unavailable unknown'],
  ],
  "C3.7: a stall survives a balancer's errors for 5 s": [
    {},
    [10, waited, 'leave, pause 50'],
    [12, fromProxy(502), 'leave, pause 100'],
    [14, refused, 'leave, pause 200'],
    [15, refused, 'unavailable unknown'],
  ],
  'C3.7: another problem of the node ends the stall': [
    {},
    [10, waited, 'leave, pause 50'],
    [11, fromNode(503, 'closed'), 'unavailable unknown'],
  ],
  'C3.7: an abandoned wait keeps the stall': [
    { policy: policies.wait(), isLeftBehind: true },
    [10, reset, 'leave, pause 50'],
    [20, reset, 'leave, pause 100'],
  ],
  'C3.8: a mistyped URL ends an endless call': [
    { ...endless, hasMetNode: false },
    [9, fromProxy(404), 'leave, pause 50'],
    [10, fromProxy(404), '404 unknown'],
  ],
  'C3.8: a URL that has worked is not mistyped': [endless, [99, fromProxy(404), 'leave, pause 50']],
  'C3.8: a denial by all gateways ends the call': [
    { urls: 2 },
    [0, fromProxy(403), 'leave, pause 0'],
    [0, fromProxy(401), '403 unknown'],
  ],
  'C3.9: the pause after a round doubles up to 1 s': [
    { urls: 2 },
    ...[0, 50, 0, 100, 0, 200, 0, 400, 0, 800, 0, 1000].map((ms): Step => [0, refused, `leave, pause ${ms}`]),
  ],
  'C2.4 and C3.9: after a silence, a renewal searches alone, and does not pause': [
    { policy: policies.renewal('gone', 10_000) },
    [2, silent, 'searching, pause 0'],
    [2, refused, 'leave, pause 100'],
  ],
  "C3.9: a renewal's pause shrinks with the rest of its lease": [
    { ...endless, policy: policies.renewal('gone', 3_000) },
    ...[50, 100, 200, 400, 500].map((ms): Step => [1, refused, `leave, pause ${ms}`]),
    [2, refused, 'leave, pause 250'],
    [3, refused, 'leave, pause 50'],
  ],
  'C4.2: a rejection does not vouch for a copy without a number': [
    {},
    [0, reset, 'leave, pause 50'],
    [0, soldOut, 'return unknown'],
  ],
  'C4.3: the group vouches for all numbered copies': [
    numbered,
    [0, reset, 'leave, pause 50'],
    [0, soldOut, 'return unapplied'],
  ],
  'C4.3: it also vouches through a fallback': [
    { idempotency: 'key', isFallback: true },
    [10, fromNode(403, 'not-yours', 'unapplied'), 'unavailable unapplied'],
  ],
  'C4.3: a single node does not': [
    numbered,
    [0, reset, 'leave, pause 50'],
    [0, unauthorized, 'return unknown'],
  ],
  "C4.4: the caller's key starts in doubt": [{ idempotency: 'key' }, [10, refused, 'unavailable unknown']],
  'C4.5: an expired command is renumbered once': [
    numbered,
    [0, expired, 'repeat'],
    [0, expired, 'return unapplied'],
  ],
  'C4.5: a command in doubt is never renumbered': [
    numbered,
    [0, reset, 'leave, pause 50'],
    [0, fromNode(409, 'command-expired'), 'return unknown'],
  ],
}

function describe(decision: Decision): string {
  const { outcome, route } = decision.state
  switch (decision.action) {
    case 'return':
      return `return ${outcome}`
    case 'move-on':
      return `${decision.leavesNode ? 'leave' : route.name}, pause ${decision.pauseMs}`
    case 'give-up': {
      const { response } = decision
      return `${response === null ? 'unavailable' : (failureOf(response)?.code ?? response.status)} ${outcome}`
    }
    default:
      return decision.action
  }
}

function play(setting: Setting, steps: readonly Step[]): string[] {
  const { urls = 1, hasMetNode = true, isFallback = false } = setting
  const deadlines = { untilMs: 10_000, stalledUntilMs: 60_000, mistypedUntilMs: 10_000 }
  let state = createRetryState({ policy: policies.plain, idempotency: 'none', ...deadlines, ...setting })
  return steps.map(([seconds, reply]) => {
    const node = nodes[state.failures % urls] as Node
    const current = setting.isLeftBehind ? (nodes[urls] as Node) : node
    const sentAtMs = (reply === silent ? seconds - 1 : seconds) * 1000
    const ended = {
      node,
      reply,
      sentAtMs,
      isFallback,
      client: { all: nodes.slice(0, urls), current, hasMetNode },
    }

    let decision = decide(Object.freeze(state), ended, seconds * 1000)
    if (decision.action === 'renew-credentials' && !setting.hasNewCredentials) {
      decision = decide(decision.state, ended, seconds * 1000)
    }

    state = decision.state
    return describe(decision)
  })
}

for (const [name, [setting, ...steps]] of Object.entries(rows)) {
  test(name, () =>
    equal(
      play(setting, steps),
      steps.map(([, , expected]) => expected),
    ),
  )
}

test.run()
