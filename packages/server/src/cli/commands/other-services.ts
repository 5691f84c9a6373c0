// A command acts on one group, but the loss of a host hits all of them. So a command names the other services
// that need attention, too.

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

/** Asks a service on this host once. Only root can do this. */
export async function askService({ name, url }: HostService): Promise<AskedService> {
  await using client = new GroupClient({ urls: [url], webSocket: false, deadlineMs: 1, responseTimeoutMs })
  try {
    return { name, status: await client.status() }
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error
    return { name, status: null }
  }
}

/** Asks the other services on this host. Returns none unless `url` is the socket of an installed service. */
export async function askOtherServices(url: string): Promise<AskedService[]> {
  const all = listServices()
  const others = all.filter((each) => each.url !== url)
  return others.length < all.length ? Promise.all(others.map(askService)) : []
}

/** Call this after the group at `url` has continued without a node. */
export async function noteBlockedServices(url: string, shell: Shell): Promise<void> {
  for (const { name, status } of await askOtherServices(url)) {
    if (status?.quorum !== true) {
      shell.problem(`The service ${name} has its own group, which does not work here. See "${name} status"`)
    }
  }
}
