// Starts a node inside an application's process. `serve` builds on this, adding a command line, signal
// handling and systemd integration.

import type { Machine, Replica } from '@quorate/core'
import { checkCallOptions } from '@quorate/core/internal/tools'
import { createLog } from '../../overload/log-limits.ts'
import type { Service } from '../../service/define-service.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { openLog } from '../log.ts'
import { runInPlayground } from './in-playground.ts'
import { runOnCorosync } from './on-corosync.ts'
import { type NodeDrainOptions, type RunningNode, type StartOptions, startOptionNames } from './options.ts'

/** The result of `startNode`. */
export interface StartedNode<M extends Machine> extends AsyncDisposable {
  /**
   * The `urls` for clients in this process. They lead to the operator's socket, so these clients need no
   * token, and act as an operator. Empty with `operator: null`.
   */
  readonly urls: readonly string[]

  /** With `dev`, this is the replica of node 1. A restart in the playground replaces it. */
  readonly replica: Replica<M>

  /** The node of the whole machine. With `dev`, it belongs to node 1. */
  readonly service: ServiceNode<M>

  /**
   * Resolves when the node has closed. If the replica stops on its own, for example because its disk has
   * failed, the node closes, and this promise rejects with the reason. Node.js exits unless you handle this
   * rejection. With `dev`, the playground continues instead.
   */
  readonly closed: Promise<void>

  /**
   * Stops accepting jobs and effects, and lets the running ones finish. Only the first call counts, so call
   * it before `close` to change the deadline. Has no effect with `dev`.
   */
  drain(options?: NodeDrainOptions): Promise<void>

  /**
   * Drains the node, responds to its open requests, and closes it. Close its clients first. It is safe to
   * call this more than once.
   */
  close(): Promise<void>
}

/**
 * Starts a node on this host's Corosync, with the defaults of `serve`. It reads no arguments, handles no
 * signals, and never calls `process.exit`. It does not wait for the other nodes: `node.replica.ready()` does.
 *
 * ```ts
 * await using node = await startNode(lockService, { storage: '/var/lib/shop' })
 * await using locks = new LockClient({ urls: node.urls })
 * ```
 *
 * @throws {CorosyncError} if Corosync is not running or does not admit this user
 * @throws {QuorateError} `BadOption` for an unknown option or without `storage`, `inMemory` or `dev`,
 * `Aborted` if the signal cancels the startup, or any other error from `openReplica`
 * @throws {Error} if the data directory, the socket or a port is in use or not accessible. Nothing stays open
 * after an error
 */
export async function startNode<M extends Machine>(
  service: Service<M>,
  options: StartOptions = {},
): Promise<StartedNode<M>> {
  checkCallOptions(options, startOptionNames)
  const { dev = false, group = service.machine.name, configPrefix } = options

  // The string 'false' from an environment variable is truthy. Every host would then run its own development
  // group and grant its own locks.
  if (typeof dev !== 'boolean') throw new TypeError(`dev must be a boolean (got ${JSON.stringify(dev)})`)

  const { log = await openLog(dev ? 'text' : undefined) } = options
  const run = dev ? runInPlayground : runOnCorosync
  const closing = new AbortController()

  // `run` settles only when the node has closed, so it reports a successful start through `onStart`.
  return new Promise((resolve, reject) => {
    const finished: Promise<void> = run(service, {
      ...options,
      ...(configPrefix !== undefined && { prefix: withTrailingDot(configPrefix) }),
      group,
      log: log ?? createLog({ enabled: false }),
      closing: closing.signal,
      onStart: (running) => resolve(createStartedNode(running, finished, closing)),
    })

    // This covers startup failures. Later failures reach the caller through `StartedNode.closed`.
    finished.catch(reject)
  })
}

function withTrailingDot(prefix: string): string {
  return prefix.endsWith('.') ? prefix : `${prefix}.`
}

function createStartedNode<M extends Machine>(
  running: RunningNode<M>,
  finished: Promise<void>,
  closing: AbortController,
): StartedNode<M> {
  let firstDrain: Promise<void> | undefined
  let isClosed = false
  const closed = finished.finally(() => {
    isClosed = true
  })

  async function drain(options: NodeDrainOptions = {}): Promise<void> {
    checkCallOptions(options, ['deadlineMs', 'signal'])

    if (!isClosed) firstDrain ??= running.drain?.(options)
    await firstDrain
  }

  async function close(): Promise<void> {
    if (isClosed) return

    try {
      await drain()
    } finally {
      closing.abort()
      await closed
    }
  }

  return {
    urls: running.urls,
    get replica() {
      return running.node().replica
    },
    get service() {
      return running.node().service
    },
    closed,
    drain,
    close,
    [Symbol.asyncDispose]: close,
  }
}
