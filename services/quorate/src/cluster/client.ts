// The client through which `quorate cluster` and `quorate doctor` call the operations in operations.ts.

import type { ClusterOperations, ServiceClient } from '@quorate/client'
import { connectThrough } from '@quorate/client/internal'
import { GroupClient } from '@quorate/server/internal/commands'

export class ClusterClient extends GroupClient {
  readonly cluster: ServiceClient<ClusterOperations> = connectThrough(this.nodes, 'cluster', {
    // All cluster commands are idempotent, so they omit the sequence number that deduplicates retries.
    isNumbered: () => false,
  })
}
