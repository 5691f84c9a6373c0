// The format of the entries in catalogue.ts. A *seeded fault* is a deliberate bug, expressed as an edit to
// the source code, which proves that the tests notice when a rule of the protocol is broken.

/** A text replacement in one source file. */
export interface SourceEdit {
  /** Path relative to `packages/core/src`. */
  readonly file: string

  /** The code to replace, which must occur exactly once in the file. */
  readonly text: string

  /** The replacement. If it is omitted, `text` is deleted. */
  readonly becomes?: string
}

/** An edit that breaks one rule of the protocol. */
export interface FaultyRule extends SourceEdit {
  /** The rule's number in docs/protocol, such as `R5.12`. */
  readonly rule: string

  /** A sentence that describes how a replica with this fault misbehaves. */
  readonly fault: string

  /** Any further edits that the fault needs. */
  readonly also?: SourceEdit | readonly SourceEdit[]
}
