// Decides the responses to `/healthz`, `/readyz` and `/metrics`, for any HTTP server. None needs a token.
//
// `/healthz` makes a round trip through the group, whereas `/readyz` only consults this node's own status.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { type Availability, QuorateError, type Replica } from '@quorate/core'
import type { Finding } from '@quorate/core/internal'
import { formatExplanation } from '@quorate/util'
import type { Registry } from 'prom-client'

export interface CheckFailure {
  readonly status: 503
  readonly code: string
  readonly message: string
}

interface CheckedNode {
  readonly replica: Replica
  readonly availability: Availability

  /** Reads through Corosync's ring, and throws a `QuorateError` if the group does not respond. */
  probe(): Promise<void>
}

const haltFailure: CheckFailure = {
  status: 503,
  code: 'states-differ',
  message:
    'The nodes have different states, and no majority tells which is right, so this node rejects commands. ' +
    'Do not restart it yet. See "The states differ" in docs/operate/incidents.md',
}

/** Returns `null` if the group responds and is not halted. */
export async function checkHealth(
  node: CheckedNode,
  explainOutage: () => Finding,
): Promise<CheckFailure | null> {
  try {
    await node.probe()
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error

    const outage = explainOutage()
    return { status: 503, code: outage.code, message: formatExplanation(outage) }
  }

  // This follows the probe, because a node that is about to recover the group takes it as proof of a majority.
  return node.replica.status.statesDiffer ? haltFailure : null
}

/** Returns `null` unless clients should use another node. */
export function checkReadiness(node: CheckedNode, explainOutage: () => Finding): CheckFailure | null {
  switch (node.availability) {
    case 'serving':
      return node.replica.status.drainingUntil === null
        ? null
        : { status: 503, code: 'draining', message: 'This node is draining' }
    case 'halted':
      return haltFailure
    case 'agreeing':
    case 'catching-up':
    case 'blocked':
    case 'down':
    case 'stopped':
      return { status: 503, code: 'not-ready', message: formatExplanation(explainOutage()) }
  }
}

/**
 * Returns a function that formats the metrics, and does so only once for all calls from one turn of the event
 * loop. A call never joins work that has already started, so its values are always current.
 *
 * Formatting can take 30 ms. Without sharing, a flood of scrapes on 100 connections would thus delay a new
 * connection from the same address, such as that of a load balancer, by 3 s.
 */
export function shareScrapes(collectMetrics: () => Registry): () => Promise<string> {
  let nextScrape: Promise<string> | null = null

  const scrapeInNextTurn = async (): Promise<string> => {
    await nextTurn()
    nextScrape = null
    return collectMetrics().metrics()
  }

  return () => {
    nextScrape ??= scrapeInNextTurn()
    return nextScrape
  }
}
