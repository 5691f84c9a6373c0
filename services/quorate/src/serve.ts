import { jobService } from '@quorate/jobs'
import { lockHolder, lockService, locks } from '@quorate/locks'
import { combineServices } from '@quorate/server'
import { serveCommand } from '@quorate/server/internal'
import type { Command } from '@quorate/server/internal/command-line'
import { storeService } from '@quorate/store'
import { clusterService } from './cluster/service.ts'
import { addJobOptions, type JobOptions, runnerOptions } from './job/serve-options.ts'
import { defaultPort } from './port.ts'
import { version } from './version.ts'

interface ServeOptions extends JobOptions {
  readonly dev?: true | undefined
  readonly port?: number
  readonly tlsCert?: string | undefined
}

export const createParts = (options: ServeOptions) => ({
  locks: lockService,
  store: storeService,
  jobs: jobService((node) => ({ ...runnerOptions(options), holdLock: lockHolder(node.findPart(locks)) })),
  cluster: clusterService({
    port: options.port ?? defaultPort,
    hasOwnCertificate: options.tlsCert !== undefined,
  }),
})

export const createService = (options: ServeOptions) =>
  combineServices({ name: 'quorate', version: 1, build: version, parts: createParts(options) })

/** The service with the options of `--dev`. */
export const service = createService({ dev: true })

export type Services = typeof service.machine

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
  service: createService,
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
