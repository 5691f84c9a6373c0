// A common interface to the client libraries of the compared systems, so that all of them run the same loads.

import type { Commands } from '../line-program.ts'

/** A key-value client that talks to a single node. */
export interface StoreClient {
  put(key: string, value: string): Promise<unknown>

  /** Performs a linearizable read. Returns `null` if the key does not exist. */
  get(key: string): Promise<string | null>

  close(): void
}

export interface ConnectOptions {
  /** True if the caller retries failed calls itself. Otherwise, the client keeps its default options. */
  readonly isProbe?: boolean
}

/** Adapts the client library of one system. */
export interface ClientDriver {
  connect(address: string, options?: ConnectOptions): StoreClient

  /** Returns the commands that client-process.ts offers for this system only. */
  extraCommands?(address: string): Commands

  /** Returns true if clients should connect to this node. In Quorate, every node qualifies. */
  isLeader(address: string): Promise<boolean>
}
