// The form of an entry in the catalogue of seeded faults.

/** Replaces a string that occurs once in a file. */
export interface SourceEdit {
  /** Path below `packages/core/src`. */
  readonly file: string
  readonly text: string
  /** Default: the text is removed. */
  readonly becomes?: string
}

export interface FaultyRule extends SourceEdit {
  /** Number of the rule in docs/protocol. */
  readonly rule: string
  /** Behaviour of a replica with the fault. */
  readonly fault: string
  /** Further changes that the fault needs. */
  readonly also?: SourceEdit | readonly SourceEdit[]
}
