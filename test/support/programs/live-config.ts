// A child process that follows sections of its node's configuration: `quorate.service`, and some that
// Corosync itself uses.

import {
  Cmap,
  type ConfigSection,
  configuredTotem,
  type LiveConfig,
  liveConfig,
  nodeList,
  quorum,
  runtimeMembers,
  totem,
} from '@quorate/cmap-config'
import { z } from 'zod'
import { report, serve } from '../remote.ts'
import { hangLimitMs } from '../wait-until.ts'

/**
 * Schema of the section `quorate { service { … } }` in corosync.conf. Corosync reports all of its values as
 * strings, and `liveConfig` converts them.
 */
const schema = z.object({
  batchMax: z.number().int().max(1000).default(100),
  ratio: z.number().default(1),
  bytesTotal: z.bigint().default(0n),
  verbose: z.boolean().default(false),
  label: z.string().default('none'),
  hosts: z.array(z.string()).default([]),
})

export type Service = z.infer<typeof schema>

export type SectionName = 'service' | 'totem' | 'configuredTotem' | 'nodeList' | 'quorum' | 'runtimeMembers'

const service = { prefix: 'quorate.service', schema }
const sections: Readonly<Record<SectionName, ConfigSection<unknown>>> = {
  service,
  totem,
  configuredTotem,
  nodeList,
  quorum,
  runtimeMembers,
}

const configs = new Map<SectionName, LiveConfig<unknown>>()
let cmap: Cmap | undefined

function getConfig(name: SectionName): LiveConfig<unknown> {
  const config = configs.get(name)
  if (config === undefined) throw new Error(`The section ${name} is not followed; call follow first`)
  return config
}

serve({
  async open() {
    cmap = await Cmap.open({ down: () => report({ type: 'down' }), up: () => report({ type: 'up' }) })
  },

  /** Follows a section: reports its changes and invalid values from now on. Returns its current value. */
  async follow(name: SectionName) {
    if (cmap === undefined) throw new Error('No map is open; call open first')

    const config = await liveConfig({
      map: cmap,
      ...sections[name],
      invalid: (problems) => report({ type: 'invalid', name, problems }),
    })

    configs.set(name, config)
    config.on('change', (change) => report({ type: 'change', name, ...change }))
    return config.value
  },

  value: (name: SectionName) => getConfig(name).value,
  problems: (name: SectionName) => getConfig(name).problems,
  next: (name: SectionName) => getConfig(name).next({ signal: AbortSignal.timeout(hangLimitMs) }),
})
