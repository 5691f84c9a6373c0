// The interface through which all compared systems are measured. Each client talks to one node.

import type { Commands } from '../line-program.ts'

export interface StoreClient {
  put(key: string, value: string): Promise<unknown>
  /** Linearizable. Returns `null` if the key does not exist. */
  get(key: string): Promise<string | null>
  close(): void
}

export interface System {
  /**
   * @param isProbe true if the caller repeats a failed call itself. Otherwise, the client has its default
   * options
   */
  store(address: string, isProbe?: boolean): StoreClient
  /** Further commands of the client process. */
  commands?(address: string): Commands
  /** Returns true if clients should connect to this node: the leader, or in Quorate any node. */
  leads(address: string): Promise<boolean>
}
