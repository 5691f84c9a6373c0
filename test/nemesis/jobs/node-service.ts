// Runs `quorate serve` on a node for the job workload. The nemesis can skew the service's clock, and
// suspend it together with its daemon and the commands that it has launched.

import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterNode } from '@quorate/testkit'
import { type ServiceOptions, ServiceProcess } from '../../support/service-process.ts'
import type { Clock } from '../clocks.ts'
import { nodeTag } from './long-jobs.ts'
import { readUptimeS } from './record.ts'
import type { Suspension } from './verdict.ts'

export interface NodeOptions extends Pick<ServiceOptions, 'note' | 'onCrash'> {
  /** Folder for the node's socket and data directory. It must not exist yet. */
  readonly folder: string

  readonly clock: Clock
}

export class NodeService extends ServiceProcess {
  /** URL of the node's operator socket. */
  readonly url: string

  /** The periods for which `suspend` has paused this node. */
  readonly suspensions: Suspension[] = []

  readonly #node: ClusterNode

  constructor(node: ClusterNode, { folder, clock, ...options }: NodeOptions) {
    const socket = join(folder, 'operator')
    mkdirSync(folder)

    super(node, {
      ...options,
      storage: join(folder, 'storage'),
      options: ['--operator', socket, '--job-kinds', 'command,handler', '--job-tags', nodeTag(node.id)],
      ...clock.options,
    })

    this.url = `unix:${socket}`
    this.#node = node
  }

  /** Pauses everything that runs on the node, as if its host were suspended. Resolves once it has resumed. */
  async suspend(durationMs: number): Promise<void> {
    const startS = readUptimeS()
    const rootPids = [this.#node.daemon.pid, this.pid].filter((pid) => pid !== undefined)
    const pids = rootPids.flatMap(listProcessTree)

    signalAll(pids, 'SIGSTOP')
    await sleep(durationMs)
    signalAll(pids, 'SIGCONT')

    this.suspensions.push({ node: this.#node.id, startS, endS: readUptimeS() })
  }
}

function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal)
    } catch {
      // The process has already exited.
    }
  }
}

/** Returns the ids of a process and all its descendants. */
function listProcessTree(pid: number): number[] {
  // Linux lists the children of each thread separately.
  const children = listThreads(pid).flatMap((thread) => listChildren(pid, thread))
  return [pid, ...children.flatMap(listProcessTree)]
}

function listThreads(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`)
  } catch {
    // The process has already exited.
    return []
  }
}

function listChildren(pid: number, thread: string): number[] {
  try {
    const children = readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8')
    return children.split(' ').filter(Boolean).map(Number)
  } catch {
    // The thread has already exited.
    return []
  }
}
