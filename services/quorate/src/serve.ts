// Defines `quorate serve`, which runs a node. Its service combines four parts in one replicated group: locks,
// the key-value store, jobs, and the operations behind `quorate cluster`.

import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { jobService } from '@quorate/jobs'
import { lockHolder, lockService, lockServiceV1, locks } from '@quorate/locks'
import { combineServices } from '@quorate/server'
import { serveCommand } from '@quorate/server/internal'
import { type Command, quote } from '@quorate/server/internal/command-line'
import { storeService } from '@quorate/store'
import { clusterService } from './cluster/service.ts'
import { addJobOptions, type JobOptions, toRunnerOptions } from './job/serve-options.ts'
import { corosyncPort, defaultPort } from './port.ts'
import { version } from './version.ts'

interface ServeOptions extends JobOptions {
  readonly dev?: true | undefined
  readonly port?: number
  readonly tlsCert?: string | undefined
}

export function createParts(options: ServeOptions) {
  return {
    locks: lockService,
    store: storeService,
    jobs: jobService((node) => ({ ...toRunnerOptions(options), holdLock: lockHolder(node.findPart(locks)) })),
    cluster: clusterService({
      port: options.port ?? defaultPort,
      hasOwnCertificate: options.tlsCert !== undefined,
    }),
  }
}

export function createService(options: ServeOptions) {
  const parts = createParts(options)
  const previous = combineServices({ name: 'quorate', version: 1, parts: { ...parts, locks: lockServiceV1 } })

  return combineServices({ name: 'quorate', version: 2, previous, build: version, parts })
}

/** The service as `quorate serve --dev` runs it. */
export const service = createService({ dev: true })

export type Services = typeof service.machine

/** Under `npm start` or `npx`, npm has added the folder of `quorate` to our PATH, but not to the user's. */
function exportPath(): readonly string[] {
  const { npm_lifecycle_event: npmScript, PATH: path = '' } = process.env
  if (npmScript === undefined) return []

  const folder = path.split(delimiter).find((entry) => existsSync(join(entry, 'quorate')))
  return folder === undefined ? [] : [`export PATH=${quote([folder])}:"$PATH"`]
}

/** Returns shell commands for trying out the nodes, which can be pasted in this order. */
export function examples(urls: readonly string[], token: string): readonly string[] {
  return [
    `export QUORATE_URL="${urls.join(' ')}" QUORATE_TOKEN=${token}`,
    ...exportPath(),
    'quorate kv put app/size 10',
    'quorate kv get app/size',
    'quorate lock run backup -- echo "I have the lock"',
    'quorate job add hello --every 1m -- echo "Hello"',
    'quorate lock watch    # until Ctrl-C',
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
  // The direct TCP channel shares the number of Corosync's UDP port, because the same hosts must reach both.
  directPort: corosyncPort,
  examples,
})
