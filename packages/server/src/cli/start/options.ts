// The options of `startNode`, and what it shares with its two modes.

import type { Machine } from '@quorate/core'
import type { Logger } from 'pino'
import type { NodeOptions, OpenNode } from '../../node/node.ts'

type Inherited = 'policy' | 'acceptHistory' | 'advertise' | 'allowedHosts' | 'insecure' | 'tls'

/** The options of `startNode`. */
export interface StartOptions extends Pick<NodeOptions, Inherited> {
  /** Name of the group of replicas. Default: the name of the machine. */
  readonly group?: string | undefined
  /** The data directory. Default: none, so the data is lost when all nodes stop. */
  readonly storage?: string | undefined
  /**
   * True: runs three nodes and the playground in this process, without Corosync. They have their own
   * subfolder of `storage`, and ignore `directPort`, `advertise`, `policy`, `acceptHistory` and the path in
   * `operator`. Their ports need the token that the playground prints. Default: false.
   */
  readonly dev?: boolean | undefined
  /** Path of the operator's socket; `null` opens none. Default: `/run/GROUP/operator`. */
  readonly operator?: string | null | undefined
  /**
   * Port for clients with a token, the web page and the metrics. 0 stands for any free one. Default: none.
   * With `dev`, the default is 8090, and the other nodes and the playground use the next three ports.
   */
  readonly port?: number | undefined
  /** Address of `port`. Default: 127.0.0.1, and all addresses while the group has TLS enabled. */
  readonly host?: string | undefined
  /** TCP port for reads and state transfers between the nodes. Default: any free one. */
  readonly directPort?: number | undefined
  /** Prefix of the service's keys in Corosync's map. Default: `quorate.GROUP.` */
  readonly configPrefix?: string | undefined
  /**
   * `null` discards the log. Default: the standard output, as text with `dev`, under systemd and at a
   * terminal, and otherwise as JSON.
   */
  readonly log?: Logger | null | undefined
  /**
   * Returns shell commands, which `dev` prints. It gets the URLs of the three ports, and an operator's token.
   */
  readonly examples?: ((urls: readonly string[], token: string) => readonly string[]) | undefined
  /**
   * Cancels a start that waits, as it does while another process holds this node's vote. Has no effect
   * afterwards.
   */
  readonly signal?: AbortSignal | undefined
}

/** The options of `StartedNode.drain`. */
export interface NodeDrainOptions {
  /** How long running work may take, in milliseconds. Default: 60,000. */
  readonly deadlineMs?: number | undefined
  /** Cancels the wait, without an error. */
  readonly signal?: AbortSignal | undefined
}

/** A node in either mode, once it serves clients. */
export interface Running<M extends Machine> {
  readonly urls: readonly string[]
  node(): OpenNode<M>
  drain?(options: NodeDrainOptions): Promise<void>
}

export interface RunOptions<M extends Machine> extends StartOptions, Pick<NodeOptions, 'prefix'> {
  readonly group: string
  readonly log: Logger
  /** When it fires, the mode closes all that it has opened, and returns. */
  readonly closing: AbortSignal
  onStart(running: Running<M>): void
}
