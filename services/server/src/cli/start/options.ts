// The options of `startNode`, and its contract with the two modes that implement it: on-corosync.ts for
// production and in-playground.ts for development.

import type { Machine } from '@quorate/core'
import type { OptionNames } from '@quorate/util'
import type { Logger } from 'pino'
import type { NodeOptions, OpenNode } from '../../node/node.ts'

type Inherited = 'policy' | 'acceptHistory' | 'advertise' | 'allowedHosts' | 'insecure' | 'tls'

/** The options of `startNode`. */
export interface StartOptions extends Pick<NodeOptions, Inherited> {
  /** Name of the group of replicas. Default: the name of the machine. */
  readonly group?: string | undefined

  /** The data directory. It is required, except with `inMemory` or `dev`. */
  readonly storage?: string | undefined

  /**
   * Lets the node run without `storage`. Confirmed commands can then be lost if a majority of the voters stops
   * at the same time. It has no effect with `storage`. Default: false.
   */
  readonly inMemory?: boolean | undefined

  /**
   * If true, runs three nodes and the playground in this process, without Corosync. They have their own
   * subfolder of `storage`, and ignore `directPort`, `advertise`, `policy`, `acceptHistory` and the path in
   * `operator`. Their ports need the token that the playground prints. Default: false.
   */
  readonly dev?: boolean | undefined

  /** Path of the operator's socket; `null` opens none. Default: `/run/GROUP/operator`. */
  readonly operator?: string | null | undefined

  /**
   * Port for clients with a token, the web page and the metrics. 0 picks a free port. Default: none.
   * With `dev`, the default is 8090, and the other nodes and the playground use the next three ports.
   */
  readonly port?: number | undefined

  /** Address to listen on. Default: 127.0.0.1, and all addresses while the group has TLS enabled. */
  readonly host?: string | undefined

  /** TCP port for reads and state transfers between the nodes. Default: any free port. */
  readonly directPort?: number | undefined

  /** Prefix of the service's keys in Corosync's map. Default: `quorate.GROUP.` */
  readonly configPrefix?: string | undefined

  /**
   * The logger, or `null` to disable logging. Default: the standard output, as text with `dev`, under systemd
   * and at a terminal, and otherwise as JSON.
   */
  readonly log?: Logger | null | undefined

  /** Returns example commands for `dev` to print, given the three nodes' URLs and an operator token. */
  readonly examples?: ((urls: readonly string[], token: string) => readonly string[]) | undefined

  /**
   * Cancels a startup that is waiting, for example because another process holds this node's vote. Has no
   * effect once the node has started.
   */
  readonly signal?: AbortSignal | undefined
}

export const startOptionNames: readonly string[] = Object.keys({
  group: true,
  storage: true,
  inMemory: true,
  dev: true,
  operator: true,
  port: true,
  host: true,
  directPort: true,
  configPrefix: true,
  log: true,
  examples: true,
  policy: true,
  acceptHistory: true,
  advertise: true,
  allowedHosts: true,
  insecure: true,
  tls: true,
  signal: true,
} satisfies OptionNames<StartOptions>)

/** The options of `StartedNode.drain`. */
export interface NodeDrainOptions {
  /** How long running work may take, in milliseconds. Default: 60,000. */
  readonly deadlineMs?: number | undefined

  /** Cancels the wait, without an error. */
  readonly signal?: AbortSignal | undefined
}

/** The handle that a mode passes back to `startNode`. */
export interface RunningNode<M extends Machine> {
  readonly urls: readonly string[]

  /** Returns the current node, which changes when the playground restarts it. */
  node(): OpenNode<M>

  /** Absent in development mode, which does not drain. */
  drain?(options: NodeDrainOptions): Promise<void>
}

/** The options that `startNode` passes to a mode, with the shared defaults filled in. */
export interface RunOptions<M extends Machine> extends StartOptions, Pick<NodeOptions, 'prefix'> {
  readonly group: string
  readonly log: Logger

  /** Tells the mode to close everything it opened and return. */
  readonly closing: AbortSignal

  /** Called once, when the node starts to serve clients. */
  onStart(running: RunningNode<M>): void
}
