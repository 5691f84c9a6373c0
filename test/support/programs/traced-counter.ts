// A replica of a counter whose disk writes the test can delay. It reports its traffic on the ring as strings,
// such as `sent ack`, `ack from 2` and `view 2 3`.

import { defineMachine, openReplica } from '@quorate/core'
import type { Storage, TransportEvent } from '@quorate/core/ports'
import { cpgTransport } from '@quorate/cpg-transport'
// biome-ignore lint/style/noRestrictedImports: the package does not export its wire format
import { decodeMessage } from '../../../packages/core/src/wire/message-bytes.ts'
import { report, serve } from '../remote.ts'
import { hangLimitMs, waitUntil } from '../wait-until.ts'

/** Index of the last ack that was delivered, by the sender's node id. */
const ackedIndexes = new Map<number, number>()

function decode(bytes: Uint8Array) {
  const decoded = decodeMessage(bytes)
  if (!decoded.ok) throw new Error(`Cannot decode a message: ${decoded.reason}`)
  return decoded.message
}

function reportEvent(event: TransportEvent): void {
  if (event.type === 'view') report(`view ${event.members.map(({ nodeid }) => nodeid).join(' ')}`)
  if (event.type !== 'message') return

  const message = decode(event.bytes)
  if (message.type === 'ack') ackedIndexes.set(event.from.nodeid, message.index)
  report(`${message.type} from ${event.from.nodeid}`)
}

const transport = cpgTransport()
const join = transport.join.bind(transport)

transport.join = async (group, listener, direct) => {
  const tracingListener = (event: TransportEvent): void => {
    reportEvent(event)
    listener(event)
  }
  const channel = await join(group, tracingListener, direct)

  const send = channel.send.bind(channel)
  channel.send = (bytes) => {
    report(`sent ${decode(bytes).type}`)
    return send(bytes)
  }
  return channel
}

/** Callbacks of the delayed writes; `null` unless the disk is paused. */
let delayedWrites: (() => void)[] | null = null

const storage: Storage = {
  load: async () => null,
  close: async () => {},
  write(_, done) {
    if (delayedWrites === null) setImmediate(done)
    else delayedWrites.push(done)
  },
}

const machine = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ count: 0 }),
  reducers: { increment: (state) => ++state.count },
})
const replica = await openReplica({ machine, group: 'counter', transport, storage })

serve({
  waitUntilReady: () => replica.ready(),
  increment: () => replica.with({ deadlineMs: hangLimitMs }).submit.increment(),
  waitForEqualAcks: () =>
    waitUntil(() => ackedIndexes.size === 3 && new Set(ackedIndexes.values()).size === 1),
  read: () => replica.read(({ count }) => count, { deadlineMs: hangLimitMs }),
  pauseDisk() {
    delayedWrites = []
  },
  resumeDisk() {
    const callbacks = delayedWrites ?? []
    delayedWrites = null
    for (const done of callbacks) done()
  },
})
