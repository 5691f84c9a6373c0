// Adapts Fastify requests to the dispatcher's transport-independent types: `Peer` for the client, and
// `CallRequest` for its input and options.

import type { Identity } from '@quorate/client'
import type { Codec } from '@quorate/client/internal'
import { plainJson, typedJson } from '@quorate/client/internal'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { anonymous, findAddress } from '../../access/admission.ts'
import type { CallRequest, Peer } from '../../dispatch/request.ts'
import type { Requester } from '../../overload/fair-scheduler.ts'
import type { JsonSize } from '../../overload/json-values.ts'
import { findClient } from './bound-clients.ts'
import { readIdempotency } from './idempotency.ts'

/** The type of a request's body also decides the format of the response. */
const chooseCodec = (type: string | undefined): Codec =>
  type?.startsWith(typedJson.mediaType) ? typedJson : plainJson

/** Estimated memory of a connection with an open request. */
const requestOverheadBytes = 10 * 1024

/** Estimated overhead of each header name and each header value. */
const headerOverheadBytes = 40

export class HttpPeer implements Peer {
  readonly identity: Identity
  readonly credential: string | null
  readonly client: Requester
  readonly #reply: FastifyReply

  constructor(reply: FastifyReply) {
    const { request } = reply
    this.identity = request.identity ?? anonymous
    this.credential = request.admitted?.credential ?? null
    this.client = findClient(request)
    this.#reply = reply
  }

  get address(): string {
    return findAddress(this.#reply.request.socket)
  }

  get bytes(): number {
    const { url, raw } = this.#reply.request
    const headerBytes = raw.rawHeaders.reduce((sum, { length }) => sum + headerOverheadBytes + length, 0)
    return requestOverheadBytes + url.length + headerBytes
  }

  /** Checks the response stream, because the request stream closes as soon as it has been read. */
  get isClosed(): boolean {
    return this.#reply.raw.destroyed
  }

  onClose(listener: () => void): () => void {
    const { raw } = this.#reply
    raw.once('close', listener)
    return () => void raw.off('close', listener)
  }

  disconnect(): void {
    this.#reply.raw.destroy()
  }
}

/** Measures a body that was not parsed as JSON. */
function measureRawBody(body: unknown): JsonSize {
  const bytes = typeof body === 'string' || Buffer.isBuffer(body) ? body.length : 0
  return { bytes, values: 0 }
}

/** @throws {RequestError} `bad-request` if the idempotency headers are invalid */
export function readCall(peer: Peer, { headers, query, body, jsonSize }: FastifyRequest): CallRequest {
  const { stale = false, holdMs = 0 } = query as { readonly stale?: boolean; readonly holdMs?: number }
  return {
    peer,
    codec: chooseCodec(headers['content-type']),
    body,
    bodySize: jsonSize ?? measureRawBody(body),
    isStale: stale === true,
    holdMs,
    idempotency: readIdempotency(headers),
    position: headers['last-event-id'] as string | undefined,
  }
}
