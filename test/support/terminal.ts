import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { match } from 'uvu/assert'
import { waitUntil } from './wait-until.ts'

/** Collects a process's stdout and stderr. Disposing of the result stops the process. */
export function follow(child: ChildProcess) {
  const terminal = {
    child,
    output: '',
    exit: once(child, 'close'),

    /**
     * Waits until the output matches. Returns the first capture group, and fails if the process exits first.
     */
    async expect(pattern: RegExp): Promise<string> {
      await waitUntil(
        () => pattern.test(terminal.output) || child.exitCode !== null,
        () => terminal.output,
      )

      match(terminal.output, pattern, terminal.output)
      return pattern.exec(terminal.output)?.[1] ?? ''
    },

    async [Symbol.asyncDispose]() {
      child.kill()
      await terminal.exit
    },
  }

  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk) => {
      terminal.output += chunk
    })
  }
  return terminal
}
