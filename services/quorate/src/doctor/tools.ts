// Runs system tools on behalf of `quorate doctor`.
//
// Corosync's libraries wait forever for a hung daemon, so the checks never load them into this process. They
// use Corosync's command-line tools instead, which can be killed after a timeout.

import { execFile } from 'node:child_process'
import { formatDuration } from '@quorate/client/base'
import { checkTimeoutMs } from './findings.ts'

export interface ToolRun {
  readonly outcome: 'succeeded' | 'failed' | 'missing' | 'hung'

  /** The tool's stdout followed by its stderr, or an explanation if it was missing or hung. */
  readonly output: string
}

export interface ToolOptions {
  readonly signal: AbortSignal
  readonly uid?: number
  readonly gid?: number
}

const execOptions = {
  timeout: checkTimeoutMs,
  killSignal: 'SIGKILL',
  // Corosync's tools are not in an ordinary user's PATH.
  env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' },
  cwd: '/',
} as const

/**
 * Runs a tool, and reports any failure as part of the result.
 *
 * @throws {Error} if the signal fires
 */
export function runTool(tool: string, args: readonly string[], options: ToolOptions): Promise<ToolRun> {
  return new Promise((resolve, reject) => {
    execFile(tool, args, { ...options, ...execOptions }, (error, stdout, stderr) => {
      const output = `${stdout}${stderr}`.trim()

      if (error === null) {
        resolve({ outcome: 'succeeded', output })
      } else if (options.signal.aborted) {
        reject(error)
      } else if (error.code === 'ENOENT') {
        resolve({ outcome: 'missing', output: `${tool} is not installed` })
      } else if (error.killed) {
        resolve({ outcome: 'hung', output: `${tool} has not finished in ${formatDuration(checkTimeoutMs)}` })
      } else {
        resolve({ outcome: 'failed', output: output || error.message.trim() })
      }
    })
  })
}

/** Returns the last line of a tool's output, which usually says why it failed, without a final full stop. */
export function failureReason({ output }: ToolRun): string {
  const lastLine = output.slice(output.lastIndexOf('\n') + 1)
  return lastLine.replace(/\.$/, '')
}

export function isRoot(): boolean {
  return process.getuid?.() === 0
}
