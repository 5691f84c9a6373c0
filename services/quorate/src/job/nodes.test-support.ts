import { waitUntil } from '@quorate/test-support/wait-until'
import { type Nodes, openNodes, token, urlsOf } from '../program.test-support.ts'

/** Opens nodes that run jobs, and sets the environment variables with which `quorate` reaches them. */
export async function openJobNodes(): Promise<Nodes> {
  const nodes = await openNodes()
  process.env['QUORATE_URL'] = urlsOf(nodes).join(' ')
  process.env['QUORATE_TOKEN'] = token

  const { replica } = nodes.node(1)
  await waitUntil(
    () => [...replica.state.jobs.nodes].filter(([, { labels }]) => labels.includes('command')).length === 3,
  )
  return nodes
}
