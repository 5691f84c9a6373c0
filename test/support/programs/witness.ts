// A replica that reports which marked commands its transport delivers, and in which view. A marked command
// writes to the key `w/ID;`. Messages contain this key unchanged, so it can be found in their bytes.

import type { Transport, View } from '@quorate/core'
import type { Delivery, TransportEvent } from '@quorate/core/ports'
import { cpgTransport } from '@quorate/cpg-transport'
import { instantMs, report, serveReplica } from '@quorate/testkit/internal/nemesis'
import { importFaultyOpenReplica } from '../../../packages/core/seeded-faults/faulty-copy.ts'

const mark = /w\/(\d+);/g

const ringOf = ({ ring }: View): string => `${ring.nodeid}.${ring.seq}`

function watched(transport: Transport): Transport {
  let view: View | undefined
  const watch = (event: TransportEvent): void => {
    if (event.type === 'view') {
      view = event
      note('view', view, [])
    } else if (event.type === 'message' && view !== undefined) note('delivered', view, idsIn(event))
  }
  return {
    nodeid: () => transport.nodeid(),
    join: (group, listener) =>
      transport.join(group, (event) => {
        watch(event)
        listener(event)
      }),
  }
}

function note(event: 'view' | 'delivered', view: View, ids: readonly number[]): void {
  if (event === 'delivered' && ids.length === 0) return
  const nodes = view.members.map(({ nodeid }) => nodeid).join()
  report(event, JSON.stringify({ ring: ringOf(view), nodes, ids, atMs: instantMs() }))
}

function idsIn({ bytes }: Delivery): number[] {
  return [...Buffer.from(bytes).toString('latin1').matchAll(mark)].map(([, id]) => Number(id))
}

// Do not pack messages: replica-self-delivery.long.test.ts needs many messages that wait for a paused daemon.
await serveReplica(
  async () => ({ transport: watched(cpgTransport({ packBytesMax: 0 })) }),
  await importFaultyOpenReplica(),
)
