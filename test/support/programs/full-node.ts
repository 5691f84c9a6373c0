// The node that memory.long.test.ts fills with the items of state-kinds.ts. It runs all services and a user's
// machine, with the default limits.

import { cpgTransport } from '@quorate/cpg-transport'
import { limitGarbage, type OpenNode, openNode } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { service } from 'quorate'
import { serve } from '../remote.ts'
import { machine, type StateKind, stateKinds } from '../state-kinds.ts'
import { hangLimitMs } from '../wait-until.ts'

const defaultConcurrency = 100
const responseBytesMax = 100_000

/** A TTL that never expires during a test. */
const foreverMs = 1e9

limitGarbage()

/** Set by `open`, which the test calls first. */
let node: OpenNode<typeof machine>

let lastId = 0

/** The items that were added since the last `clear`. */
const addedIds: number[] = []

const getKind = (name: string): StateKind => stateKinds[name] as StateKind

/** Adds an item. Returns the error code, or `null` on success. */
function add(kind: string): Promise<string | null> {
  lastId += 1
  addedIds.push(lastId)

  return getKind(kind)
    .add(node.replica, lastId)
    .then(
      () => null,
      (error) => error.code ?? `${error}`,
    )
}

serve({
  async open(path: string) {
    node = await openNode(
      { ...service, machine },
      {
        group: 'full',
        transport: cpgTransport(),
        storage: await openStorage({ path }),
        limits: { deadlineMs: hangLimitMs },
        log: null,
      },
    )
    await node.replica.ready()
  },

  addToken: () => node.service.identities.addToken('root', 'root', { role: 'operator' }),
  add,

  /** Adds items until one fails. Returns the code of its error. */
  async fill(kind: string) {
    const { concurrency = defaultConcurrency } = getKind(kind)

    for (;;) {
      const codes = await Promise.all(Array.from({ length: concurrency }, () => add(kind)))
      const errorCode = codes.find((code) => code !== null)
      if (errorCode !== undefined) return errorCode
    }
  },

  async clear(kind: string) {
    await getKind(kind).clear(node.replica, addedIds.splice(0))
  },

  async openSession() {
    const { submit } = node.replica.part('locks')
    await submit.$settings({ ttlMsMax: foreverMs })
    await submit.openSession({ id: 'renewed', client: 'ann', ttlMs: foreverMs, lockDelayMs: 0 })
  },

  async renew() {
    const [result] = await node.replica.part('locks').submit.keepAlive(['renewed'])
    return result
  },

  status: () => node.replica.read(() => node.replica.status),

  async request(method: 'GET' | 'PUT' | 'POST', url: string, payload: string | object = '') {
    const { statusCode, rawPayload } = await node.app.inject({
      method,
      url,
      payload,
      headers: { authorization: 'Bearer root' },
    })
    return `${statusCode} ${rawPayload.subarray(0, responseBytesMax)}`
  },
})
