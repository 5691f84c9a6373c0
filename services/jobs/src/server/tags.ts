// Reads this node's live tags from Corosync's configuration map. For example, Pacemaker can set a tag on
// whichever node is running a resource, so that jobs follow that resource.

import type { ServiceNode } from '@quorate/server'
import { z } from 'zod'
import { word } from '../machine/job-spec.ts'
import type { LiveTags } from '../runner/runner.ts'

/** Each writer stores its tag under a separate key, `tags.NAME`, so that none overwrites another. */
const schema = z.object({
  tags: z
    .record(z.string(), word)
    .default({})
    .describe('A tag that jobs can require of this node. Choose any name instead of the *'),
})

/** Starts tracking the tags, and returns a function that subscribes to them. */
export async function trackTags(node: Pick<ServiceNode, 'trackConfig'>): Promise<LiveTags> {
  const config = await node.trackConfig(schema)

  return (listener) => {
    const notify = (): void => {
      const distinctTags = new Set(Object.values(config.value.tags))
      listener([...distinctTags])
    }

    config.on('change', notify)
    notify()
  }
}
