// Builds `quorate` as the Debian package has it: the bundle, the package's Node.js, and the script that
// starts both.

import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildProgram } from '../../scripts/build-deb.ts'
import { servicePort } from '../support/clients/quorate.ts'
import { type Command, LineProgram, sourceCommand } from '../support/line-program.ts'
import type { ServerSystem } from '../support/servers/servers.ts'

export interface Shipped extends ServerSystem {
  /** Replaces /usr/bin/quorate. */
  readonly program: Command
  /** The package's Node.js, with its options and the unit's environment. */
  readonly node: Command
}

/** Each node has a /run of its own. */
export const operatorSocket = '/run/operator'

export async function buildShipped(folder: string): Promise<Shipped> {
  await buildProgram(folder)
  const home = join(folder, 'build/quorate')
  const builds = join(folder, 'debian/node/node_modules')
  symlinkSync(
    join(builds, readdirSync(builds).find((name) => name.startsWith('node-')) as string),
    join(home, 'node'),
  )
  const script = join(folder, 'debian/bin/quorate')
  const text = readFileSync(script, 'utf8').replaceAll('/usr/lib/quorate', home)
  writeFileSync(script, text)
  const unit = readFileSync(join(folder, 'debian/quorate.service'), 'utf8')
  const variables = [...unit.matchAll(/^Environment=(.*)$/gm)].flatMap(([, line = '']) => line.split(' '))
  const node: Command = [
    'env',
    ...variables,
    join(home, 'node/bin/node'),
    ...(text.match(/(?<= )--\S+/g) ?? []),
  ]
  const cli: Command = ['env', ...variables, script]
  return { name: 'quorate', packages: [], program: cli, node, prepare: serve([...cli, 'serve']) }
}

const serve =
  (command: Command): ServerSystem['prepare'] =>
  (_node, _nodes, folder) => [
    ...command,
    ...['--host', '0.0.0.0', '--port', `${servicePort}`],
    ...['--storage', join(folder, 'storage'), '--operator', operatorSocket],
  ]

/** The service of bank.ts, on the package's Node.js. */
export function bank(shipped: Shipped): Shipped {
  const cli = onShippedNode(shipped, 'bank.ts')
  return {
    ...shipped,
    program: cli,
    prepare: serve(cli),
    async connect(cluster, token = '') {
      const url = `http://${cluster.node(1).address}:${servicePort}`
      const client = new LineProgram(
        cluster.client,
        sourceCommand(new URL('bank-client.ts', import.meta.url), url, token),
        [],
      )
      await client.respond()
      return client
    },
  }
}

/** Returns the command that runs a file of this folder on the package's Node.js. */
export function onShippedNode(shipped: Pick<Shipped, 'node'>, file: string): Command {
  const [, ...args] = sourceCommand(new URL(file, import.meta.url))
  return [...shipped.node, ...args]
}

/** The application of embedded.ts. */
export const embedded = (shipped: Pick<Shipped, 'node'>): ServerSystem =>
  withCallersInside(onShippedNode(shipped, 'embedded.ts'))

/**
 * A program whose process on node 1 is also the client. Its arguments are the path of its data, and `driver`
 * there.
 */
export function withCallersInside(program: Command): ServerSystem {
  let driver: Command
  return {
    name: 'quorate',
    packages: [],
    prepare(node, _nodes, folder) {
      const command: Command = [...program, join(folder, 'storage')]
      if (node.id !== 1) return command
      driver = [...command, 'driver']
      return ['sleep', 'infinity']
    },
    async connect(cluster) {
      const client = new LineProgram(cluster.node(1), driver, [])
      await client.respond()
      return client
    },
  }
}
