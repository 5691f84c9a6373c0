// Reads the keys of an etcd through its JSON gateway: https://etcd.io/docs/v3.5/dev-guide/api_grpc_gateway/

import type { KeyContent } from '@quorate/client'
import { NoAnswer, Node } from '@quorate/client/base'
import { ProgramError } from '@quorate/command-line'
import { encodeKey, keyBytes, showName, showValue, withPrefix } from '@quorate/store'
import type { EtcdOptions } from './etcd-options.ts'

/** The gateway leaves out empty values, and writes bytes in base64. */
interface RangeResponse {
  readonly header: { readonly revision: string }
  readonly kvs?: readonly { readonly key: string; readonly value?: string; readonly lease?: string }[]
  readonly more?: boolean
}

/** etcd limits only the number of keys in a page. So that number follows the size of the previous page. */
const page = { firstKeys: 32, keysMax: 2_000, length: 4 * 1024 * 1024 }

/**
 * Yields the keys without a lease.
 *
 * @param leftOut called at the end, with the number of keys that have a lease
 * @throws {ProgramError} etcd does not answer, or refuses
 */
export async function* readEtcd(
  options: EtcdOptions,
  signal: AbortSignal,
  leftOut: (count: number) => void,
): AsyncGenerator<KeyContent> {
  using gateway = new Gateway(options, signal)
  const range = withPrefix(encodeKey(options.prefix))
  // For etcd, a zero byte is the first key, and also stands for a range without an end.
  const toBase64 = (key: string | undefined): string => keyBytes(key || '\0').toString('base64')
  let [from, limit, leased] = [range.from, page.firstKeys, 0]
  let revision: string | undefined
  for (let hasMore = true; hasMore; ) {
    const request = { key: toBase64(from), range_end: toBase64(range.below), limit, revision }
    const { header, kvs = [], more = false }: RangeResponse = await gateway.range(request)
    revision ??= header.revision
    let length = 1
    for (const { key, value = '', lease = '0' } of kvs) {
      const name = encodeKey(Buffer.from(key, 'base64'))
      from = `${name}\0`
      length += key.length + value.length
      if (lease === '0') yield { ...showName(name), ...showValue(Buffer.from(value, 'base64')) }
      else leased += 1
    }
    limit = Math.min(2 * limit, page.keysMax, Math.ceil((limit * page.length) / length))
    hasMore = more
  }
  leftOut(leased)
}

class Gateway implements Disposable {
  readonly #node: Node
  readonly #user: EtcdOptions['user']
  readonly #signal: AbortSignal
  #token: string | null = null

  constructor({ url, tls, user }: EtcdOptions, signal: AbortSignal) {
    this.#node = new Node(url, tls)
    this.#user = user
    this.#signal = signal
  }

  async range(request: object): Promise<RangeResponse> {
    if (this.#token !== null || this.#user === null) {
      const answer = await this.#post('kv/range', request)
      if (answer.status !== 401 || this.#user === null) return this.#accept(answer)
    }
    // There is no token yet, or it has expired.
    this.#token = null
    this.#token = this.#accept<{ token: string }>(await this.#post('auth/authenticate', this.#user)).token
    return this.#accept(await this.#post('kv/range', request))
  }

  [Symbol.dispose](): void {
    this.#node.close()
  }

  async #post(path: string, body: object): Promise<{ readonly status: number; readonly body: unknown }> {
    const headers = this.#token === null ? {} : { authorization: this.#token }
    const attempt = { path: `/v3/${path}`, headers, body, answerMs: 60_000, signal: this.#signal }
    const answer = await this.#node.attempt({ method: 'POST', ...attempt })
    if (answer instanceof NoAnswer)
      throw new ProgramError(1, `etcd does not answer at ${this.#node.url}: ${answer.message}`)
    return answer
  }

  #accept<Result>({ status, body }: { readonly status: number; readonly body: unknown }): Result {
    const { header, message } = (body ?? {}) as { readonly header?: object; readonly message?: string }
    if (status === 200 && header !== undefined) return body as Result
    const text =
      typeof body === 'string' ? body.trim() : 'Is this the address of an etcd of version 3.4 or later?'
    throw new ProgramError(
      1,
      `etcd at ${this.#node.url} has answered with status ${status}: ${message ?? text}`,
    )
  }
}
