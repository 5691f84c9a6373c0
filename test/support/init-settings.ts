// Gives a test cluster the Corosync settings that `quorate cluster init` writes.

import type { ClusterOptions } from '@quorate/testkit'
import { pingIntervalMs, totemSettings } from 'quorate'

/** A test that sets `tokenMs` keeps exactly that timeout. Its own `configure` runs last. */
export function withInitSettings(options: ClusterOptions): ClusterOptions {
  return {
    ...options,
    crypto: true,
    configure(conf, nodeid) {
      for (const [key, value] of Object.entries(totemSettings)) conf.set(`totem.${key}`, value)
      conf.set('totem.interface.0.linknumber', 0).set('totem.interface.0.knet_ping_interval', pingIntervalMs)

      if (options.tokenMs !== undefined) {
        conf.set('totem.token', options.tokenMs).set('totem.token_coefficient', 0)
      }
      options.configure?.(conf, nodeid)
    },
  }
}
