// The node of memory.long.test.ts: all services and a user's machine, with the default limits.

import { cpgTransport } from '@quorate/cpg-transport'
import { limitGarbage, type OpenNode, openNode } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { service } from 'quorate'
import { serve } from '../remote.ts'
import { machine, type StateKind, stateKinds } from '../state-kinds.ts'
import { hangLimitMs } from '../wait-until.ts'

limitGarbage()
let node: OpenNode<typeof machine>
let lastId = 0
/** The items that were added since the last `clear`. */
const ids: number[] = []

/** Adds an item. Returns the code of its error, or `null`. */
function add(kind: string): Promise<string | null> {
  ids.push(++lastId)
  return (stateKinds[kind] as StateKind).add(node.replica, lastId).then(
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
    const { concurrency: length = 100 } = stateKinds[kind] as StateKind
    for (;;) {
      const codes = await Promise.all(Array.from({ length }, () => add(kind)))
      const code = codes.find((each) => each !== null)
      if (code !== undefined) return code
    }
  },
  clear: async (kind: string) =>
    void (await (stateKinds[kind] as StateKind).clear(node.replica, ids.splice(0))),
  async openSession() {
    const { submit } = node.replica.part('locks')
    await submit.$settings({ ttlMsMax: 1e9 })
    await submit.openSession({ id: 'renewed', client: 'ann', ttlMs: 1e9, lockDelayMs: 0 })
  },
  renew: async () => (await node.replica.part('locks').submit.keepAlive(['renewed']))[0],
  status: () => node.replica.read(() => node.replica.status),
  async request(method: 'GET' | 'PUT' | 'POST', url: string, payload: string | object = '') {
    const { statusCode, rawPayload } = await node.app.inject({
      method,
      url,
      payload,
      headers: { authorization: 'Bearer root' },
    })
    return `${statusCode} ${rawPayload.subarray(0, 100_000)}`
  },
})
