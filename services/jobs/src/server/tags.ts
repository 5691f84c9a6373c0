// The tags of a node that follow Corosync's map, for example because Pacemaker sets them where a resource
// runs.

import type { ServiceNode } from '@quorate/server'
import { z } from 'zod'
import { word } from '../machine/job-spec.ts'
import type { LiveTags } from '../runner/runner.ts'

/**
 * Each writer has its own key `tags.NAME`, so that none overwrites the tag of another. The value is the tag.
 */
const schema = z.object({
  tags: z
    .record(z.string(), word)
    .default({})
    .describe('A tag that jobs can require of this node. Choose any name instead of the *'),
})

export async function trackTags(node: Pick<ServiceNode, 'trackConfig'>): Promise<LiveTags> {
  const config = await node.trackConfig(schema)
  return (use) => {
    const report = (): void => use([...new Set(Object.values(config.value.tags))])
    config.on('change', report)
    report()
  }
}
