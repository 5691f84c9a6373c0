// Small changes that each break one promise of the client, the server or a service. The simulation must notice them.

/** Replaces a string that occurs once in a file. */
export interface Change {
  /** Path below the root of the workspace. */
  readonly file: string
  readonly text: string
  /** Default: the text is removed. */
  readonly becomes?: string
}

interface SeededFault {
  /** Behaviour with the fault. */
  readonly fault: string
  readonly changes: readonly Change[]
}

export const seededFaults: Readonly<Record<string, SeededFault>> = {}
