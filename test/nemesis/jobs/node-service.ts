// Runs `quorate serve` on a node, with a clock that the nemesis can change.

import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterNode } from '@quorate/testkit'
import { type ServiceOptions, ServiceProcess } from '../../support/service-process.ts'
import type { Clock } from '../clocks.ts'
import { uptimeS } from './jobs.ts'
import { nodeTag } from './long-jobs.ts'
import type { Suspension } from './verdict.ts'

export interface NodeOptions extends Pick<ServiceOptions, 'note' | 'onCrash'> {
  /** Folder of the node's files. */
  readonly folder: string
  readonly clock: Clock
}

export class NodeService extends ServiceProcess {
  /** URL of the operator's socket. */
  readonly url: string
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

  /** Pauses (SIGSTOP) everything that runs on the node, as if its host was suspended. */
  async suspend(milliseconds: number): Promise<void> {
    const beginS = uptimeS()
    const pids = [this.#node.daemon.pid, this.pid].filter((pid) => pid !== undefined).flatMap(withDescendants)
    signal(pids, 'SIGSTOP')
    await sleep(milliseconds)
    signal(pids, 'SIGCONT')
    this.suspensions.push({ node: this.#node.id, beginS, endS: uptimeS() })
  }
}

function signal(pids: readonly number[], name: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, name)
    } catch {}
  } // The process has ended.
}

/** Returns a process, the processes that it has started, and all that these have started. */
function withDescendants(pid: number): number[] {
  const threads = unlessEnded(() => readdirSync(`/proc/${pid}/task`))
  const children = threads.flatMap((thread) =>
    unlessEnded(() => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').split(' ')),
  )
  return [pid, ...children.filter(Boolean).map(Number).flatMap(withDescendants)]
}

/** Returns an empty list if the process or thread has ended, because its files are then missing. */
function unlessEnded(read: () => string[]): string[] {
  try {
    return read()
  } catch {
    return []
  }
}
