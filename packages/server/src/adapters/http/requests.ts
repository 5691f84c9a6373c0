// An HTTP request as the dispatcher sees it.

import type { Identity } from '@quorate/client'
import type { Codec } from '@quorate/client/internal'
import { plainJson, typedJson } from '@quorate/client/internal'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { anonymous, findAddress } from '../../access/admission.ts'
import type { CallRequest, Peer } from '../../dispatch/request.ts'
import type { Requester } from '../../overload/fair-scheduler.ts'
import { findClient } from './bound-clients.ts'
import { readIdempotency } from './idempotency.ts'

/** The type of a request's body also decides the format of the response. */
const chooseCodec = (type: string | undefined): Codec =>
  type?.startsWith(typedJson.mediaType) ? typedJson : plainJson

/**
 * Memory of a connection with an open request, and that of a header's name or value, apart from its content.
 */
const bytesOf = { request: 10 * 1024, header: 40 }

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
    return raw.rawHeaders.reduce(
      (sum, { length }) => sum + bytesOf.header + length,
      bytesOf.request + url.length,
    )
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

  disconnect(): void {
    this.#reply.raw.destroy()
  }
}

/** @throws {RequestError} `bad-request` */
export function readCall(peer: Peer, { headers, query, body, jsonSize }: FastifyRequest): CallRequest {
  const { stale = false, holdMs = 0 } = query as { readonly stale?: boolean; readonly holdMs?: number }
  return {
    peer,
    codec: chooseCodec(headers['content-type']),
    body,
    bodySize: jsonSize ?? {
      bytes: typeof body === 'string' || Buffer.isBuffer(body) ? body.length : 0,
      values: 0,
    },
    isStale: stale === true,
    holdMs,
    idempotency: readIdempotency(headers),
    position: headers['last-event-id'] as string | undefined,
  }
}
