import type { Machine } from '@quorate/core'
import type { OpenNode } from '@quorate/server'

/** Returns the number of calls that wait at a node. */
export async function countPolls(node: Pick<OpenNode<Machine>, 'collectMetrics'>): Promise<number> {
  return Number(/\d+$/.exec(await node.collectMetrics().getSingleMetricAsString('quorate_polls')))
}
