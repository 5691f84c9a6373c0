// Finds absent services: those that run elsewhere in the cluster, but not on a given host. A host that
// replaces a dead one, for example, lacks them until an operator installs them.

import type { AbsentService } from '@quorate/client'
import { pause } from '@quorate/client/base'
import type { ClusterClient } from './client.ts'

/** How long to wait for the services to announce themselves, which each of them does every 5 s. */
const announcementTimeoutMs = 10_000

const pollIntervalMs = 250

/**
 * Lists the services that are absent from the host that the client talks to. Returns `null` if some services
 * did not report in time.
 */
export async function listAbsentServices(
  { cluster }: ClusterClient,
  signal: AbortSignal,
): Promise<readonly AbsentService[] | null> {
  const deadlineMs = performance.now() + announcementTimeoutMs

  while (performance.now() < deadlineMs) {
    const services = await cluster.query.absentServices(undefined, { signal })
    if (services !== null) return services

    await pause(pollIntervalMs, { signal })
  }
  return null
}

export function describeAbsence({ name, isVoter }: AbsentService): { message: string; hint: string } {
  const message = `The service ${name} does not run on this host`
  const hint = `Copy /usr/local/lib/${name}/${name}.mjs and /etc/default/${name} from another host, and run "./${name}.mjs install"`
  if (!isVoter) return { message, hint }

  return {
    message: `${message}, which votes in its group. That group therefore survives one failure fewer`,
    hint,
  }
}
