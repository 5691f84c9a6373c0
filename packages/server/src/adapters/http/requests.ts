// An HTTP request as the dispatcher sees it.

import type { Identity } from '@quorate/client'
import type { Codec } from '@quorate/client/base'
import { plainJson, typedJson } from '@quorate/client/base'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { anonymous } from '../../access/admission.ts'
import type { CallRequest, Peer } from '../../dispatch/dispatcher.ts'
import type { Requester } from '../../overload/fair-scheduler.ts'
import { describeRequest } from './access.ts'
import { findClient } from './bound-clients.ts'
import { readIdempotency } from './idempotency.ts'

/** The type of a request's body also decides the format of the response. */
const chooseCodec = (type: string | undefined): Codec =>
  type?.startsWith(typedJson.mediaType) ? typedJson : plainJson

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
    return describeRequest(this.#reply.request).from
  }

  /** This follows the response: the request itself is closed as soon as it has been read. */
  get isClosed(): boolean {
    return this.#reply.raw.destroyed
  }

  onClose(listener: () => void): () => void {
    const { raw } = this.#reply
    raw.once('close', listener)
    return () => void raw.off('close', listener)
  }
}

/** @throws {RequestError} `bad-request` */
export function readCall(peer: Peer, { headers, query, body, jsonSize }: FastifyRequest): CallRequest {
  const { stale = false, holdMs = 0 } = query as { readonly stale?: boolean; readonly holdMs?: number }
  return {
    peer,
    codec: chooseCodec(headers['content-type']),
    body,
    bodySize: jsonSize ?? { bytes: typeof body === 'string' ? Buffer.byteLength(body) : 0, values: 0 },
    isStale: stale === true,
    holdMs,
    idempotency: readIdempotency(headers),
    position: headers['last-event-id'] as string | undefined,
  }
}
