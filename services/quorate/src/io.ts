/** Input, output and signals of the CLI. Tests provide substitutes. */
export interface Io {
  /** Prints a line of the result. Resolves when the output can take the next line. */
  out(line: string): Promise<void>
  /** Prints stored data exactly as it is. Only a terminal gets a line feed that the data lacks at its end. */
  write(data: string | Uint8Array): Promise<void>
  /** Reads the standard input to its end. */
  input(): Promise<Uint8Array>
  /** Asks the person at the terminal. Returns the first line of the input, or '' at the end of the input. */
  ask(question: string): Promise<string>
  /** Prints a line to stderr: an error, a warning or a notice. */
  problem(line: string): void
  /**
   * Shows the progress of long work. Each message replaces the previous one, and an empty one clears the display.
   * `undefined` without a terminal.
   */
  readonly progress: ((text: string) => void) | undefined
  /** True if stdin is a terminal. Ctrl-C then reaches all programs in the foreground, not only this one. */
  readonly isStdinTerminal: boolean
  /** Signals that the process was started to ignore, such as SIGHUP under nohup. */
  readonly ignoredSignals: readonly NodeJS.Signals[]
  /**
   * Fires when a signal asks the process to end, or when its output cannot be written. `reason` is the name of the
   * signal. If the output failed, it is `SIGPIPE`.
   */
  readonly signal: AbortSignal
}
