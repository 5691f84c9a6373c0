// Starts the processes of the `jobs` benchmark: the servers, the client, and plain shells as a baseline.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import type { BenchmarkCluster } from '../support/bench-cluster.ts'
import {
  canUseRealTime,
  LineProgram,
  normalPriority,
  quorateCommand,
  sourceCommand,
  withPriority,
} from '../support/line-program.ts'

const port = 8090
const clientSource = new URL('client.ts', import.meta.url)

/** Real-time priority of the jobs. It is below that of the servers, which the jobs would otherwise delay. */
const jobPriority = '1'

/** Starts the servers, and returns a client whose jobs all run `jobCommand`. */
export async function startJobService(
  cluster: BenchmarkCluster,
  folder: string,
  jobCommand: string,
): Promise<LineProgram> {
  const servers = await startServers(cluster, folder)
  const client = await startClient(cluster, folder, jobCommand)

  // Jobs inherit their priority from the servers' helper processes, which `begin` causes to start.
  await client.call('begin')
  if (canUseRealTime) {
    for (const server of servers) lowerHelperPriority(server)
  }

  return client
}

function startServers(cluster: BenchmarkCluster, folder: string): Promise<LineProgram[]> {
  const options = ['--host', '0.0.0.0', '--insecure', '--port', `${port}`, '--job-kinds', 'command']

  const starting = cluster.servers.map((node) => {
    const dataDir = join(folder, `node-${node.id}`)
    const socket = operatorSocket(folder, node.id)
    const commandLine = quorateCommand('serve', ...options, '--storage', dataDir, '--operator', socket)
    return LineProgram.start(node, ['env', 'NODE_ENV=production', ...commandLine])
  })
  return Promise.all(starting)
}

/** The client has no access token, so it adds the jobs through the operator socket. */
function startClient(cluster: BenchmarkCluster, folder: string, jobCommand: string): Promise<LineProgram> {
  const operatorUrl = `unix:${operatorSocket(folder, 1)}`
  const nodeUrls = cluster.servers.map(({ address }) => `http://${address}:${port}`)

  return LineProgram.start(cluster.client, sourceCommand(clientSource, jobCommand, operatorUrl, ...nodeUrls))
}

function operatorSocket(folder: string, nodeid: number): string {
  return join(folder, `operator-${nodeid}`)
}

function lowerHelperPriority(server: LineProgram): void {
  const { stdout } = spawnSync('pgrep', ['-P', `${server.pid}`])
  const helperPids = String(stdout).split('\n').filter(Boolean)

  for (const pid of helperPids) spawnSync('chrt', ['--rr', '--pid', jobPriority, pid])
}

/** Returns how many seconds plain shells on the servers need to run `jobCommand` `count` times in total. */
export async function timeBareShells(
  cluster: BenchmarkCluster,
  jobCommand: string,
  count: number,
): Promise<number> {
  const countPerNode = Math.round(count / cluster.servers.length)
  const script = `i=0; while [ $i -lt ${countPerNode} ]; do sh -c '${jobCommand}' & i=$((i + 1)); done; wait`
  const priority = canUseRealTime ? ['chrt', '--rr', jobPriority] : normalPriority
  const [executable, ...args] = withPriority(priority, ['sh', '-c', script])

  const startMs = performance.now()
  await Promise.all(cluster.servers.map((node) => node.exec(executable, args)))
  return (performance.now() - startMs) / 1000
}
