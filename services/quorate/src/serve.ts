// `quorate serve`: a node with all services, which share one replica.

import { type CombinedMachine, combine } from '@quorate/core'
import { jobService, jobs } from '@quorate/jobs'
import { lockHolder, lockService, locks } from '@quorate/locks'
import { type Routes, type Service, type ServiceNode, serveCommand } from '@quorate/server'
import type { Command } from '@quorate/server/command-line'
import { store, storeService } from '@quorate/store'
import { prefixKinds } from './access.ts'
import { serveCluster } from './cluster/service.ts'
import { defaultPort } from './connection.ts'
import { addJobOptions, type JobOptions, runnerOptions } from './job/serve-options.ts'
import { version } from './version.ts'

export type Services = CombinedMachine<{
  readonly locks: typeof locks
  readonly store: typeof store
  readonly jobs: typeof jobs
}>

export async function routes(
  app: Routes,
  node: ServiceNode<Services>,
  options: JobOptions & {
    readonly dev?: true | undefined
    readonly port?: number
    readonly tlsCert?: string | undefined
  },
): Promise<void> {
  const lockNode = node.part('locks')
  await app.register(lockService.routes, lockNode)
  await app.register(storeService.routes, node.part('store'))
  const holdLock = lockHolder(lockNode)
  await app.register(jobService({ ...runnerOptions(options), holdLock }).routes, node.part('jobs'))
  serveCluster(app, node, {
    port: options.port ?? defaultPort,
    hasOwnCertificate: options.tlsCert !== undefined,
  })
}

export const service: Service<Services> = {
  version,
  prefixKinds,
  machine: combine({
    name: 'quorate',
    version: 1,
    parts: { locks, store, jobs },
  }),
  routes: (app, node) => routes(app, node, { dev: true }),
}

/** Returns commands that can be pasted in this order. Those with a comment run until Ctrl-C. */
export function examples(urls: readonly string[], token: string): readonly string[] {
  // `npm start` and `npx` set this variable, and `quorate` is not in the PATH then.
  const quorate = process.env['npm_lifecycle_event'] === undefined ? 'quorate' : 'npx quorate'
  return [
    `export QUORATE_URL="${urls.join(' ')}" QUORATE_TOKEN=${token}`,
    `${quorate} kv put app/size 10`,
    `${quorate} kv get app/size`,
    `${quorate} lock run backup -- echo "I have the lock"`,
    `${quorate} job add hello --every 1m -- echo "Hello"`,
    `${quorate} lock watch    # until Ctrl-C`,
  ]
}

export const serve: Command = serveCommand({
  ...service,
  routes,
  addOptions: addJobOptions,
  name: 'serve',
  description: 'Locks, elections, settings and scheduled jobs over HTTP, and a web page.',
  group: 'quorate',
  configPrefix: 'quorate.',
  port: defaultPort,
  // Corosync uses this number with UDP, and the same hosts must reach both ports.
  directPort: 5405,
  examples,
})
