import { QuorateError } from '@quorate/core'
import type { Registry } from 'prom-client'
import { Gauge } from 'prom-client'
/** Metrics by name, each with its help text and a function that returns its value. */
export type Gauges = Readonly<Record<string, readonly [help: string, read: () => number]>>

/**
 * Adds metrics whose values are read when a monitor asks. During an upgrade, the state may not have the
 * version that the service expects. A metric that reads the state then has no value.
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
