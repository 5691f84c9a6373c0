/**
 * A file is not an intact backup. This error is internal: `openBackup` and `writeBackup` convert it into a
 * `QuorateError` that names the file.
 */
export class InvalidBackupError extends Error {
  /** The message without the hint, which does not apply to a backup that is still being written. */
  readonly problem: string

  constructor(problem: string, hint = 'Copy it again, or use another backup') {
    super(`${problem}. ${hint}`)
    this.problem = problem
  }
}

export function truncatedBackupError(): InvalidBackupError {
  return new InvalidBackupError('it ends too early, like a copy that was interrupted')
}

export function alteredBackupError(): InvalidBackupError {
  return new InvalidBackupError('its content has changed (SHA-256)')
}

/** Creates the error for a file that never was a backup, so that copying it again would not help. */
export function wrongFileError(problem: string): InvalidBackupError {
  const hint = 'Choose a file that was written by the command `backup`, or by `backUp`'
  return new InvalidBackupError(problem, hint)
}
