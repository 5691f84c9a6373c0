// Checks on the other services that are installed on this host. A command acts on a single group, but losing
// a host affects every group on it, so commands point out the other services that need attention too.

import { ServiceError, type Status } from '@quorate/client'
import { type HostService, listServices } from '../host/services.ts'
import { GroupClient } from './group-client.ts'
import type { Shell } from './shell.ts'

export interface AskedService {
  readonly name: string

  /** `null` if the service does not respond. */
  readonly status: Status | null
}

const responseTimeoutMs = 10_000

/** A retry deadline so short that the client makes only one attempt. */
const noRetryDeadlineMs = 1

/** Fetches a local service's status through its operator socket, which requires root. */
export async function askService({ name, url }: Pick<HostService, 'name' | 'url'>): Promise<AskedService> {
  await using client = new GroupClient({
    urls: [url],
    webSocket: false,
    deadlineMs: noRetryDeadlineMs,
    responseTimeoutMs,
  })

  try {
    return { name, status: await client.status() }
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error
    return { name, status: null }
  }
}

/**
 * Fetches the status of every local service except the one at `url`. Returns an empty list unless `url` is
 * the socket of an installed service.
 */
export async function askOtherServices(url: string): Promise<AskedService[]> {
  const services = listServices()
  const isInstalledHere = services.some((service) => service.url === url)
  if (!isInstalledHere) return []

  const otherServices = services.filter((service) => service.url !== url)
  return Promise.all(otherServices.map(askService))
}

/** Warns about services that still have no quorum after the group at `url` has recovered from a lost node. */
export async function warnAboutBlockedServices(url: string, shell: Shell): Promise<void> {
  for (const { name, status } of await askOtherServices(url)) {
    if (status?.quorum !== true) {
      shell.problem(`The service ${name} has its own group, which does not work here. See "${name} status"`)
    }
  }
}
