import { waitUntil } from '@quorate/test-support/wait-until'
import { type Nodes, openNodes, token, urlsOf } from '../program.test-support.ts'

/** Opens three nodes that run jobs, and sets the environment variables with which `quorate` reaches them. */
export async function openJobNodes(): Promise<Nodes> {
  const nodes = await openNodes()
  process.env['QUORATE_URL'] = urlsOf(nodes).join(' ')
  process.env['QUORATE_TOKEN'] = token

  // A node is only given shell commands once it has announced the label `command`.
  const { replica } = nodes.node(1)
  await waitUntil(() => {
    const readyNodes = [...replica.state.jobs.nodes].filter(([, { labels }]) => labels.includes('command'))
    return readyNodes.length === 3
  })

  return nodes
}
