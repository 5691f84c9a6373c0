// A replica that reports which marked commands its transport delivers, and in which view. A marked command
// writes to the key `w/ID;`. Messages contain this key unchanged, so it can be found in their bytes.

import type { Transport, View } from '@quorate/core'
import type { Delivery, TransportEvent } from '@quorate/core/ports'
import { cpgTransport } from '@quorate/cpg-transport'
import { instantMs, report, serveReplica } from '@quorate/testkit/internal/nemesis'
import { importFaultyOpenReplica } from '../../../packages/core/seeded-faults/faulty-copy.ts'

const markedKey = /w\/(\d+);/g

/** Wraps a transport so that it reports each view and each delivery of marked commands. */
function withReporting(transport: Transport): Transport {
  let view: View | undefined

  const observe = (event: TransportEvent): void => {
    if (event.type === 'view') {
      view = event
      reportInView('view', view, [])
    } else if (event.type === 'message' && view !== undefined) {
      const ids = findMarkedIds(event)
      if (ids.length > 0) reportInView('delivered', view, ids)
    }
  }

  return {
    nodeid: () => transport.nodeid(),
    join: (group, listener) =>
      transport.join(group, (event) => {
        observe(event)
        listener(event)
      }),
  }
}

function reportInView(event: 'view' | 'delivered', view: View, ids: readonly number[]): void {
  const ring = `${view.ring.nodeid}.${view.ring.seq}`
  const nodes = view.members.map(({ nodeid }) => nodeid).join()
  report(event, JSON.stringify({ ring, nodes, ids, atMs: instantMs() }))
}

function findMarkedIds({ bytes }: Delivery): number[] {
  const text = Buffer.from(bytes).toString('latin1')
  return [...text.matchAll(markedKey)].map(([, id]) => Number(id))
}

// Do not pack messages: replica-self-delivery.slow.test.ts needs many messages that wait for a paused daemon.
await serveReplica(
  async () => ({ transport: withReporting(cpgTransport({ packBytesMax: 0 })) }),
  await importFaultyOpenReplica(),
)
