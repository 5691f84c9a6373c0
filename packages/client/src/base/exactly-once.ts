// Sends a command so that the group applies it only once, although the client repeats it until a node responds. Each
// command gets an idempotency key, and a deadline in cluster time. The group remembers the key until after the deadline,
// and rejects copies that come later (R10.8 of docs/protocol.md).

import { rejectField } from './encode.ts'
import { errorOf, failureOf, hasResult, ServiceError } from './errors.ts'
import type { NodeResponse } from './node.ts'
import type { Nodes, Request, RetryOptions } from './nodes.ts'
import { randomId } from './random-id.ts'
import { prepareAdminCall } from './single-calls.ts'

export interface OnceOptions {
  /** Aborts the attempts. The call then throws the signal's reason, and the command may still be applied. */
  readonly signal?: AbortSignal | undefined
  /**
   * Names the command, in 1 to 255 ASCII characters without spaces. A later call with this key gets the first outcome,
   * even in another process, for as long as the group remembers the key: by default for an hour. Default: a random key,
   * which protects only the attempts of this call.
   */
  readonly idempotencyKey?: string | undefined
}

/**
 * Range of the time from a call to its deadline, in milliseconds. Each node is asked at least once, even by an impatient
 * client. The upper limit keeps the keys of a very patient client from filling its share of the group's memory.
 */
const commandTtlMs = { least: 10_000, most: 600_000 }

/**
 * Sends a request until a response says what became of its command.
 *
 * @throws {ServiceError} `unavailable`: no node could respond; or a node has rejected the request, and the group may
 * have applied an earlier copy. The outcome is then `unknown`
 */
export async function askOnce(
  nodes: Nodes,
  request: Request,
  { signal, idempotencyKey }: OnceOptions = {},
): Promise<NodeResponse> {
  const retry = { signal, untilMs: performance.now() + (request.holdMs ?? 0) + nodes.deadlineMs }
  if (idempotencyKey !== undefined) {
    if (typeof idempotencyKey !== 'string' || !/^[!-~]{1,255}$/.test(idempotencyKey))
      rejectField('idempotencyKey', 'have 1 to 255 ASCII characters without spaces', idempotencyKey)
    // An earlier call may have sent this key. So only the group can tell that the command was not applied.
    const { response } = await send(nodes, request, { 'idempotency-key': idempotencyKey }, retry).catch(
      rethrowAs('unknown'),
    )
    return settle({ response, mayHaveApplied: true })
  }
  const sendAsNew = async (): Promise<Sent> => {
    const aheadMs = await clusterTimeAheadMs(nodes, retry)
    const leftMs = Math.min(
      Math.max(retry.untilMs - performance.now(), (request.holdMs ?? 0) + commandTtlMs.least),
      commandTtlMs.most,
    )
    const deadline = `${Math.ceil(performance.now() + aheadMs + leftMs)}`
    return send(nodes, request, { 'idempotency-key': generateKey(), 'quorate-deadline': deadline }, retry)
  }
  const first = await sendAsNew()
  if (!isLateAndUnapplied(first)) return settle(first)
  // Cluster time has moved otherwise than this host's clock, for example while the host was suspended.
  readings.delete(nodes)
  return settle(await sendAsNew())
}

/** Like `askOnce`, for a command that does no harm if it is applied twice. */
export const askRepeatedly = async (
  nodes: Nodes,
  request: Request,
  { signal }: OnceOptions,
): Promise<NodeResponse> => settle(await send(nodes, request, {}, { signal }))

/** Keys start with the time. So the group adds them at the end of its sorted table, which is twice as fast. */
const generateKey = (): string => Date.now().toString(36) + randomId()

interface Sent {
  readonly response: NodeResponse
  /** Whether a node may have received an earlier copy of the request. */
  readonly mayHaveApplied: boolean
}

async function send(
  nodes: Nodes,
  request: Request,
  headers: Readonly<Record<string, string>>,
  retry: RetryOptions,
): Promise<Sent> {
  let mayHaveApplied = false
  const onNoResponse = (): void => {
    mayHaveApplied = true
  }
  const keyed = { ...request, headers: { ...request.headers, ...headers }, stays: true, onNoResponse }
  const response = await nodes.ask(() => keyed, retry)
  return { response, mayHaveApplied }
}

function isLateAndUnapplied({ response, mayHaveApplied }: Sent): boolean {
  const failure = failureOf(response)
  const isLate = response.status === 410 && failure?.code === 'command-expired' && !failure['hasSubmitted']
  return isLate && (!mayHaveApplied || failure['outcome'] === 'unapplied')
}

/** A rejection without an outcome, such as `unauthorized`, says nothing about earlier copies. */
function settle({ response, mayHaveApplied }: Sent): NodeResponse {
  if (mayHaveApplied && !hasResult(response) && failureOf(response)?.['outcome'] === undefined)
    throw errorOf(response, true)
  return response
}

const rethrowAs =
  (outcome: ServiceError['outcome']) =>
  (error: unknown): never => {
    if (!(error instanceof ServiceError)) throw error
    throw new ServiceError(error.code, error.message, { outcome, cause: error.cause })
  }

/** How far cluster time was ahead of `performance.now()`, and when. */
const readings = new WeakMap<Nodes, { readonly aheadMs: number; readonly atMs: number }>()

/** A reading is used for this long, in milliseconds. */
const readingMs = 60_000

/** Returns cluster time minus `performance.now()`. A wrong value is safe: the group then only rejects the command. */
async function clusterTimeAheadMs(nodes: Nodes, retry: RetryOptions): Promise<number> {
  const known = readings.get(nodes)
  if (known !== undefined && performance.now() - known.atMs < readingMs) return known.aheadMs
  const { request, read } = prepareAdminCall('queries', 'time', undefined)
  const response = await nodes
    .ask(() => ({ ...request, stays: true, batchable: true }), retry)
    .catch(rethrowAs('unapplied'))
  const atMs = performance.now()
  const aheadMs = read(response).nowMs - atMs
  readings.set(nodes, { aheadMs, atMs })
  return aheadMs
}
