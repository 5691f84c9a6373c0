// The other services of a cluster that a host lacks, for example after it has replaced a dead one.

import type { AbsentService } from '@quorate/client'
import { pause } from '@quorate/client/base'
import type { ClusterClient } from './client.ts'

/** Each service announces itself every 5 s. */
const announcedMs = 10_000

/** Asks the client's node. Returns `null` if some services have not reported in time. */
export async function listAbsentServices(
  { cluster }: ClusterClient,
  signal: AbortSignal,
): Promise<readonly AbsentService[] | null> {
  for (
    const endMs = performance.now() + announcedMs;
    performance.now() < endMs;
    await pause(250, { signal })
  ) {
    const services = await cluster.query.absentServices(undefined, { signal })
    if (services !== null) return services
  }
  return null
}

export const describeAbsence = ({ name, isVoter }: AbsentService): { message: string; hint: string } => ({
  message: `The service ${name} does not run on this host${isVoter ? ', which votes in its group. So that group survives one failure fewer' : ''}`,
  hint: `Copy /usr/local/lib/${name}/${name}.mjs and /etc/default/${name} from another host, and run "./${name}.mjs install"`,
})
