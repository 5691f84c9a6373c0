// Runs the job service on three in-process nodes, which execute real commands.

import { JobClient } from '@quorate/client'
import { DevGroup, type DevOptions } from '@quorate/server'
import type { jobs } from '../machine/machine.ts'
import { jobService } from './service.ts'

export interface Context {
  group: DevGroup<typeof jobs>

  /** Client of the operator ann. */
  client: JobClient

  /** Client without a token. */
  outsider: JobClient
}

/** The deadline is long, so that requests do not fail just because the host is slow. */
const defaultOptions = { log: null, limits: { deadlineMs: 60_000 } }

const token = 'secret'
export const headers = { authorization: `Bearer ${token}` }

/** Opens the nodes. All run shell commands, but node 3, which the clients list first, runs no handlers. */
export async function openJobs(options: DevOptions = {}): Promise<Context> {
  const service = jobService(({ nodeid }) => ({ kinds: nodeid === 3 ? ['command'] : ['command', 'handler'] }))
  const group = await DevGroup.open(service, { ...defaultOptions, ...options })
  await group.createToken('ann', { role: 'operator', token })

  const urls = [3, 1, 2].map((nodeid) => group.url(nodeid))
  const clientOptions = { urls, responseTimeoutMs: 60_000 }
  return { group, client: new JobClient({ ...clientOptions, token }), outsider: new JobClient(clientOptions) }
}
