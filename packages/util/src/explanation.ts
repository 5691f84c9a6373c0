// Keeps a problem's cause apart from the advice until both are printed, so that code that needs only one of
// them, or wants to replace the advice, never has to split a message.

/** Neither field has a final period. */
export interface Explanation {
  /** Description of the problem. */
  readonly message: string

  /** Advice on how to fix the problem. */
  readonly hint: string
}

/** Joins the message and the hint, without a final period. */
export function formatExplanation({ message, hint }: Explanation): string {
  return `${message}. ${hint}`
}
