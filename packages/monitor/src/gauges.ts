// A shorthand for declaring Prometheus gauges.

import { QuorateError } from '@quorate/core'
import { Gauge, type Registry } from 'prom-client'

/** Metrics by name, each with its help text and a function that returns its value. */
export type Gauges = Readonly<Record<string, readonly [help: string, read: () => number]>>

/**
 * Registers gauges whose values are read on each scrape. During an upgrade, the state may not have the
 * version that your code expects, in which case a gauge that reads it reports no value.
 */
export function addGauges(registry: Registry, prefix: string, gauges: Gauges): void {
  for (const [name, [help, read]] of Object.entries(gauges)) {
    new Gauge({
      name: `${prefix}${name}`,
      help,
      registers: [registry],
      collect() {
        try {
          this.set(read())
        } catch (error) {
          if (!(error instanceof QuorateError)) throw error
          this.remove()
        }
      },
    })
  }
}
