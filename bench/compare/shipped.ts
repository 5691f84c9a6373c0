// Builds Quorate exactly as the Debian package ships it (the bundle, the package's own Node.js, and the
// launcher script), and describes the systems that the comparison runs on that build.

import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterNode } from '@quorate/testkit'
import { buildProgram } from '../../scripts/build-deb.ts'
import { servicePort } from '../support/clients/quorate.ts'
import { type CommandLine, LineProgram, normalPriority, sourceCommand } from '../support/line-program.ts'
import type { ServerSystem } from '../support/servers/servers.ts'

export interface Shipped extends ServerSystem {
  /** The equivalent of /usr/bin/quorate. */
  readonly cli: CommandLine

  /** Runs the package's Node.js with the launcher's options and the systemd unit's environment. */
  readonly runtime: CommandLine
}

/** All nodes can use the same path, because each has its own /run. */
export const operatorSocket = '/run/operator'

const driverNodeId = 1
const bankClientSource = new URL('bank-client.ts', import.meta.url)

export async function buildShipped(folder: string): Promise<Shipped> {
  await buildProgram(folder)
  const installDir = join(folder, 'build/quorate')
  symlinkSync(findRuntimeDir(folder), join(installDir, 'node'))

  // The package is not really installed, so point its launcher at the build.
  const launcherPath = join(folder, 'debian/bin/quorate')
  const launcher = readFileSync(launcherPath, 'utf8').replaceAll('/usr/lib/quorate', installDir)
  writeFileSync(launcherPath, launcher)

  const environment = readUnitEnvironment(folder)
  const runtimeOptions = launcher.match(/(?<= )--\S+/g) ?? []
  const cli: CommandLine = ['env', ...environment, launcherPath]
  return {
    name: 'quorate',
    cli,
    runtime: ['env', ...environment, join(installDir, 'node/bin/node'), ...runtimeOptions],
    prepare: (_node, _nodes, nodeFolder) => [...cli, 'serve', ...serverOptions(nodeFolder)],
  }
}

function findRuntimeDir(folder: string): string {
  const modulesDir = join(folder, 'debian/node/node_modules')
  const packageName = readdirSync(modulesDir).find((name) => name.startsWith('node-')) as string
  return join(modulesDir, packageName)
}

/** Returns the `NAME=value` assignments in the systemd unit. */
function readUnitEnvironment(folder: string): string[] {
  const unit = readFileSync(join(folder, 'debian/quorate.service'), 'utf8')
  const lines = [...unit.matchAll(/^Environment=(.*)$/gm)]
  return lines.flatMap(([, assignments = '']) => assignments.split(' '))
}

function serverOptions(folder: string): string[] {
  const dataDir = join(folder, 'storage')
  return ['--host', '0.0.0.0', '--port', `${servicePort}`, '--storage', dataDir, '--operator', operatorSocket]
}

/** Returns a command line that runs a file from this folder on the package's Node.js. */
export function shippedCommand(shipped: Shipped, file: string): CommandLine {
  const [, ...args] = sourceCommand(new URL(file, import.meta.url))
  return [...shipped.runtime, ...args]
}

/** Describes the service in bank.ts. */
export function bankSystem(shipped: Shipped): Shipped {
  const cli = shippedCommand(shipped, 'bank.ts')

  return {
    ...shipped,
    cli,
    prepare: (_node, _nodes, folder) => [...cli, ...serverOptions(folder)],
    connect(cluster, token = '') {
      const url = `http://${cluster.node(1).address}:${servicePort}`
      return LineProgram.start(cluster.client, sourceCommand(bankClientSource, url, token), normalPriority)
    },
  }
}

/** Describes the application in embedded.ts. */
export function embeddedSystem(shipped: Shipped): ServerSystem {
  return selfDrivenSystem(shippedCommand(shipped, 'embedded.ts'))
}

/**
 * Describes an application that has no separate client, because one of its own processes, the driver,
 * generates the load. The application must accept the arguments `DATA_PATH [driver]`.
 *
 * @param listOptions returns a node's options, which precede those arguments
 */
export function selfDrivenSystem(
  application: CommandLine,
  listOptions: (node: ClusterNode, nodes: readonly ClusterNode[]) => string[] = () => [],
): ServerSystem {
  // Set by `prepare`, which always runs before `connect`.
  let driverCommandLine: CommandLine

  return {
    name: 'quorate',

    prepare(node, nodes, folder) {
      const commandLine: CommandLine = [...application, ...listOptions(node, nodes), join(folder, 'storage')]
      if (node.id !== driverNodeId) return commandLine

      // `connect` starts the driver as the client, so this node's server is only a placeholder.
      driverCommandLine = [...commandLine, 'driver']
      return ['sleep', 'infinity']
    },

    connect: (cluster) => LineProgram.start(cluster.node(driverNodeId), driverCommandLine, normalPriority),
  }
}
