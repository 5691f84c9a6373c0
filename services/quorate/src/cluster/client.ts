// The client of the commands `quorate cluster`.

import type { ClusterOperations, ServiceClient } from '@quorate/client'
import { connectThrough } from '@quorate/client/internal'
import { GroupClient } from '@quorate/server/internal/commands'

export class ClusterClient extends GroupClient {
  readonly cluster: ServiceClient<ClusterOperations> = connectThrough(this.nodes, 'cluster', {
    isNumbered: () => false,
  })
}
