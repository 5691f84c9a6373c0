// Each row describes one call: the reply to each attempt, when it arrives, and what the call must do next.
// The decisions are written as follows:
//
// - `return OUTCOME`: the caller gets the reply.
// - `leave, pause MS`: the client leaves the node, and the call is retried after the pause.
// - `searching, pause MS` or `pinned, pause MS`: the call is retried on that route, but the client stays.
// - `ERROR OUTCOME`, such as `unavailable unknown`: the call gives up with that error code or status.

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

// The second argument says whether the request may have been applied.
const refused = new NoResponse('', false)
const reset = new NoResponse('', true)
const silent = new Silence('', true)
const interrupted = new Interruption('', true)
const noQuorum = fromNode(503, 'no-quorum', 'unapplied')
const deadlineExceeded = fromNode(504, 'deadline-exceeded', 'unknown')
const unauthorized = fromNode(401, 'unauthorized')
const soldOut = fromNode(409, 'sold-out', 'unapplied')
const expired = fromNode(409, 'command-expired', 'unapplied')
const tooManyStreams = fromNode(429, 'too-many-streams')

/** Defaults to a plain call with one URL, by a client with fixed credentials that has reached a node. */
interface Scenario extends Partial<CallTerms> {
  readonly urls?: number
  readonly hasMetNode?: false
  readonly hasNewCredentials?: true
  readonly isFallback?: true

  /** True if another call moves the client to the next URL during each attempt. */
  readonly isLeftBehind?: true
}

type Step = readonly [seconds: number, reply: NodeResponse | NoResponse, expected: string]

const numbered: Scenario = { policy: policies.numbered, idempotency: 'number' }
const endless: Scenario = { untilMs: Number.POSITIVE_INFINITY, stalledUntilMs: Number.POSITIVE_INFINITY }

const rows: Readonly<Record<string, readonly [Scenario, ...Step[]]>> = {
  'C3.1: a result counts even after the deadline': [{}, [99, result, 'return unapplied']],
  'C3.10: a success from a server that is not a node does not count': [
    {},
    [0, { ...result, isOwn: false }, 'leave, pause 50'],
  ],
  'C3.2: a token is never renewed twice in a row': [
    { hasNewCredentials: true },
    [0, unauthorized, 'renew-credentials'],
    [0, noQuorum, 'leave, pause 50'],
    [1, unauthorized, 'renew-credentials'],
    [1, unauthorized, 'return unapplied'],
  ],
  "C3.2: a node's 403 does not renew the credentials": [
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
  'C3.3: a new stream tries six times to find a node with capacity': [
    { policy: policies.stream('call', 'new') },
    ...[50, 100, 200, 200, 200].map((ms): Step => [0, tooManyStreams, `searching, pause ${ms}`]),
    [0, tooManyStreams, 'return unapplied'],
  ],
  'C3.3: a resumed stream does not search for a node with capacity': [
    { policy: policies.stream('call', 'resumed') },
    [0, tooManyStreams, 'return unapplied'],
  ],
  'C3.3: a renewal is retried until its lease is gone': [
    { ...endless, policy: policies.renewal('sold-out', 0) },
    [99, unauthorized, 'searching, pause 50'],
    [99, soldOut, 'return unapplied'],
  ],
  'C3.3: a pinned renewal stays on its node, and fails with the last rejection': [
    { urls: 3, policy: policies.renewal('gone', 0, nodes[0]) },
    [0, soldOut, 'pinned, pause 50'],
    [10, soldOut, 'sold-out unapplied'],
  ],
  "C3.4: a fallback's denial does not count as a rejection": [
    { isFallback: true },
    [0, unauthorized, 'leave, pause 50'],
  ],
  'C3.6: each URL is tried, even after the deadline': [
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
    [10, deadlineExceeded, 'leave, pause 50'],
    [59, deadlineExceeded, 'leave, pause 100'],
    [60, deadlineExceeded, 'unavailable unknown'],
  ],
  'C3.7: the handshake after a stall gets 5 s': [
    {},
    [10, deadlineExceeded, 'leave, pause 50'],
    [20, noQuorum, 'leave, pause 100'],
    [24, noQuorum, 'leave, pause 200'],
    [25, noQuorum, 'unavailable unknown'],
  ],
  'C3.7: a node that stays silent is treated as hung': [
    {},
    [10, silent, 'leave, pause 50'],
    [14, silent, 'unavailable unknown'],
  ],
  "C3.7: a stall survives a balancer's errors for 5 s": [
    {},
    [10, deadlineExceeded, 'leave, pause 50'],
    [12, fromProxy(502), 'leave, pause 100'],
    [14, refused, 'leave, pause 200'],
    [15, refused, 'unavailable unknown'],
  ],
  'C3.7: after a different error from the node, the group no longer counts as stalled': [
    {},
    [10, deadlineExceeded, 'leave, pause 50'],
    [11, fromNode(503, 'closed'), 'unavailable unknown'],
  ],
  'C3.7: after an abandoned wait, the group still counts as stalled': [
    { policy: policies.wait(), isLeftBehind: true },
    [10, reset, 'leave, pause 50'],
    [20, reset, 'leave, pause 100'],
  ],
  'C3.8: a mistyped URL fails even a call without a deadline': [
    { ...endless, hasMetNode: false },
    [9, fromProxy(404), 'leave, pause 50'],
    [10, fromProxy(404), '404 unknown'],
  ],
  'C3.8: a URL that worked before is not treated as mistyped': [
    endless,
    [99, fromProxy(404), 'leave, pause 50'],
  ],
  'C3.8: the call fails if all gateways deny it': [
    { urls: 2 },
    [0, fromProxy(403), 'leave, pause 0'],
    [0, fromProxy(401), '403 unknown'],
  ],
  'C3.9: the pause after a round doubles up to 1 s': [
    { urls: 2 },
    ...[0, 50, 0, 100, 0, 200, 0, 400, 0, 800, 0, 1000].map((ms): Step => [0, refused, `leave, pause ${ms}`]),
  ],
  'C2.4 and C3.9: if a node is silent, only the renewal moves on, without a pause': [
    { policy: policies.renewal('gone', 10_000) },
    [2, silent, 'searching, pause 0'],
    [2, refused, 'leave, pause 100'],
  ],
  "C3.9: a renewal's pause shrinks with the lease's remaining time": [
    { ...endless, policy: policies.renewal('gone', 3_000) },
    ...[50, 100, 200, 400, 500].map((ms): Step => [1, refused, `leave, pause ${ms}`]),
    [2, refused, 'leave, pause 250'],
    [3, refused, 'leave, pause 50'],
  ],
  'C4.2: a rejection does not prove that an earlier unnumbered attempt was unapplied': [
    {},
    [0, reset, 'leave, pause 50'],
    [0, soldOut, 'return unknown'],
  ],
  "C4.3: the group's rejection covers all attempts of a numbered command": [
    numbered,
    [0, reset, 'leave, pause 50'],
    [0, soldOut, 'return unapplied'],
  ],
  "C4.3: the group's rejection also counts if it comes through a fallback": [
    { idempotency: 'key', isFallback: true },
    [10, fromNode(403, 'not-yours', 'unapplied'), 'unavailable unapplied'],
  ],
  "C4.3: a single node's rejection does not cover earlier attempts": [
    numbered,
    [0, reset, 'leave, pause 50'],
    [0, unauthorized, 'return unknown'],
  ],
  "C4.4: a command with the caller's idempotency key is in doubt from the start": [
    { idempotency: 'key' },
    [10, refused, 'unavailable unknown'],
  ],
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

function formatDecision(decision: Decision): string {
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

function runScenario(scenario: Scenario, steps: readonly Step[]): string[] {
  const { urls = 1, hasMetNode = true, isFallback = false } = scenario
  const deadlines = { untilMs: 10_000, stalledUntilMs: 60_000, mistypedUntilMs: 10_000 }
  let state = createRetryState({ policy: policies.plain, idempotency: 'none', ...deadlines, ...scenario })

  return steps.map(([seconds, reply]) => {
    const node = nodes[state.failures % urls] as Node
    const current = scenario.isLeftBehind ? (nodes[urls] as Node) : node
    const sentAtMs = (reply === silent ? seconds - 1 : seconds) * 1000
    const attempt = {
      node,
      reply,
      sentAtMs,
      isFallback,
      client: { all: nodes.slice(0, urls), current, hasMetNode },
    }

    let decision = decide(Object.freeze(state), attempt, seconds * 1000)
    if (decision.action === 'renew-credentials' && !scenario.hasNewCredentials) {
      decision = decide(decision.state, attempt, seconds * 1000)
    }

    state = decision.state
    return formatDecision(decision)
  })
}

for (const [name, [scenario, ...steps]] of Object.entries(rows)) {
  test(name, () =>
    equal(
      runScenario(scenario, steps),
      steps.map(([, , expected]) => expected),
    ),
  )
}

test.run()
