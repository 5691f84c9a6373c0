// The results of `quorate doctor`, and how its checks run other programs.

import { execFile } from 'node:child_process'

/**
 * `failed`: the service cannot work properly. `warning`: it can, but with a risk. `skipped`: nothing is
 * known.
 */
export type Result = 'ok' | 'warning' | 'failed' | 'skipped'

export interface Verdict {
  readonly result: Result
  /** The result, or the reason why nothing could be checked. No full stop at the end. */
  readonly message: string
  /** The action to take; `null` if there is nothing to do. */
  readonly hint: string | null
}

/** Verdicts by the name of their check, in the order in which they are shown. */
export type Verdicts = Readonly<Record<string, Verdict>>

const verdict =
  (result: Result) =>
  (message: string, hint: string | null = null): Verdict => ({ result, message, hint })

export const ok: (message: string) => Verdict = verdict('ok')
export const warning: (message: string, hint: string) => Verdict = verdict('warning')
export const failed: (message: string, hint: string) => Verdict = verdict('failed')
export const skipped: (message: string, hint?: string) => Verdict = verdict('skipped')

/** A program or a disk that does not respond within this time counts as hung, in milliseconds. */
export const checkTimeoutMs = 10_000

export interface ToolRun {
  readonly end: 'succeeded' | 'failed' | 'missing' | 'hung'
  /** The output of the program on stdout and stderr. */
  readonly output: string
}

export interface ToolOptions {
  readonly signal: AbortSignal
  readonly uid?: number
  readonly gid?: number
}

/**
 * Runs a program of the system, and kills it after `checkTimeoutMs`. Corosync's libraries wait for a hung
 * daemon for ever, so the checks never load them into this process.
 *
 * @throws {Error} the signal has fired
 */
export function runTool(program: string, args: readonly string[], options: ToolOptions): Promise<ToolRun> {
  // Users other than root have a PATH that lacks Corosync's tools.
  const env = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' }
  const limits = { timeout: checkTimeoutMs, killSignal: 'SIGKILL' } as const
  return new Promise((resolve, reject) => {
    execFile(program, args, { ...options, ...limits, env, cwd: '/' }, (error, stdout, stderr) => {
      const output = `${stdout}${stderr}`.trim()
      if (error === null) resolve({ end: 'succeeded', output })
      else if (options.signal.aborted) reject(error)
      else if (error.code === 'ENOENT') resolve({ end: 'missing', output: `${program} is not installed` })
      else if (error.killed) {
        resolve({ end: 'hung', output: `${program} has not finished in ${checkTimeoutMs / 1000} s` })
      } else {
        resolve({ end: 'failed', output: output || error.message.trim() })
      }
    })
  })
}

/** Returns the last line of a program's output, which usually says why it has failed. */
export const readReason = ({ output }: ToolRun): string => output.replace(/^.*\n/s, '').replace(/\.$/, '')
