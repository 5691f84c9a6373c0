import type { Machine } from '@quorate/core'
import type { OpenNode } from '@quorate/server'

/** Returns the number of calls that are waiting on a node, according to its `quorate_polls` metric. */
export async function countPolls(node: Pick<OpenNode<Machine>, 'collectMetrics'>): Promise<number> {
  const metric = await node.collectMetrics().getSingleMetricAsString('quorate_polls')
  return Number(/\d+$/.exec(metric))
}
