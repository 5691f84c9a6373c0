// The results of `quorate doctor`. Each check returns a verdict, which says what it found and what to do
// about it.

export type Result =
  | 'ok'
  /** The service can work, but is at risk. */
  | 'warning'
  /** The service cannot work properly. */
  | 'failed'
  /** The check could not be carried out. */
  | 'skipped'

export interface Verdict {
  readonly result: Result

  /** The finding, or the reason why the check was skipped, without a final full stop. */
  readonly message: string

  /** The action to take, or `null` if there is nothing to do. */
  readonly hint: string | null
}

/** Verdicts by check name, in the order in which they are printed. */
export type Verdicts = Readonly<Record<string, Verdict>>

/** A tool, node or disk that does not respond within this time is considered hung. */
export const checkTimeoutMs = 10_000

export const runAsRootHint = 'Run this command as root'

export function ok(message: string): Verdict {
  return { result: 'ok', message, hint: null }
}

export function warning(message: string, hint: string): Verdict {
  return { result: 'warning', message, hint }
}

export function failed(message: string, hint: string): Verdict {
  return { result: 'failed', message, hint }
}

export function skipped(message: string, hint: string | null = null): Verdict {
  return { result: 'skipped', message, hint }
}
