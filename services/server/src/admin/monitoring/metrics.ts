// The Prometheus metrics that a node adds to those of its replica, which come from `@quorate/monitor`.

import { addGauges } from '@quorate/monitor'
import { Gauge, type Registry } from 'prom-client'
import type { OpenCalls } from '../../dispatch/open-calls/open-calls.ts'
import type { Link } from '../status/links.ts'

export function measureCalls(registry: Registry, openCalls: OpenCalls): void {
  addGauges(registry, 'quorate_', {
    polls: ['Long polls of this node without a response', () => openCalls.count('poll')],
  })
}

/** Registers a gauge for Corosync's links to the other hosts. It is empty while the links are unknown. */
export function measureLinks(registry: Registry, listLinks: () => readonly Link[]): void {
  new Gauge({
    name: 'quorate_link_up',
    help: '1 if Corosync on this host is connected to the node peer on this link',
    labelNames: ['peer', 'link'],
    registers: [registry],
    collect() {
      this.reset()
      for (const { peer, link, isUp } of listLinks()) this.set({ peer, link }, Number(isUp))
    },
  })
}
