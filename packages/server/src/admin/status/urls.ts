// The last URL of each node, as a record in the replica's metadata. Reports would not do: a node that restarts would
// forget the nodes that are down.

import { QuorateError, type Replica } from '@quorate/core'

interface UrlRecord {
  /** A restored backup has another id. It must not send clients to the nodes of the old group. */
  readonly groupId: number | null
  readonly url: string | null
}

const toKey = (nodeid: number): string => `url/${nodeid}`

/** Returns the URL that a node has last recorded; `null` if it has none. */
export function findUrl({ metadata, status }: Replica, nodeid: number): string | null {
  const record = metadata.records.get(toKey(nodeid)) as UrlRecord | undefined
  return record?.groupId === status.groupId ? record.url : null
}

/** Records the URL of this node, if it has changed. If the group cannot commit now, a later call tries again. */
export async function recordUrl(replica: Replica, url: string | null, deadlineMs: number): Promise<void> {
  const { self, groupId, primary } = replica.status
  if (!primary || findUrl(replica, self.nodeid) === url) return
  try {
    await replica.metadata.update(toKey(self.nodeid), (): UrlRecord => ({ groupId, url }), { deadlineMs })
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
  }
}
