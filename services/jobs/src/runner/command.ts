// Runs the command of a job.

import { parseDuration } from '@quorate/client/base'
import type { Launcher } from '@quorate/privileged'
import { memoryBytes } from '../machine/job-spec.ts'
import type { AttemptResult } from '../machine/state.ts'
import type { RunAttempt } from './attempt.ts'
import { readSecrets } from './secrets.ts'

/**
 * Time between SIGTERM and SIGKILL. The replica waits at most five seconds for the end of a stopped attempt,
 * and the last output must be reported by then.
 */
const killAfterMs = 4_000

/** Variables of this process that commands inherit. The others may contain secrets of the service. */
const inherited = (): Record<string, string> => {
  const { PATH = '/usr/local/bin:/usr/bin:/bin', LANG, TZ } = process.env
  return { PATH, ...(LANG !== undefined && { LANG }), ...(TZ !== undefined && { TZ }) }
}

export async function runCommand(attempt: RunAttempt, launcher: Launcher): Promise<AttemptResult> {
  const { spec, lease, output } = attempt
  const secrets = await readSecrets(spec.envFiles, attempt, launcher)
  const { code, signal } = await launcher.launch([...limitsOf(attempt), '/bin/sh', '-c', `${spec.command}`], {
    lease,
    killAfterMs,
    user: spec.user,
    directory: spec.directory,
    env: { ...inherited(), SHELL: '/bin/sh', ...spec.env, ...secrets, ...variablesOf(attempt) },
    output: output.write,
  })
  const message = signal === null ? `Exit code ${code}` : `Killed by ${signal}`
  return { ok: code === 0, exitCode: code, message: code === 0 ? '' : message }
}

/** Returns the environment variables that describe an attempt to its command. */
function variablesOf(attempt: RunAttempt): Readonly<Record<string, string>> {
  const { job, run, dueMs, attempt: number, token, lockToken, cause } = attempt
  return {
    QUORATE_JOB: job,
    QUORATE_RUN: `${run}`,
    QUORATE_DUE: new Date(dueMs).toISOString(),
    QUORATE_ATTEMPT: `${number}`,
    QUORATE_RUN_TOKEN: `${token}`,
    ...(lockToken !== null && { QUORATE_LOCK_TOKEN: `${lockToken}` }),
    ...(cause.type === 'job' && {
      QUORATE_CAUSE_JOB: cause.job,
      QUORATE_CAUSE_EVENT: cause.on,
      QUORATE_CAUSE_RUN: `${cause.run ?? ''}`,
      QUORATE_CAUSE_MESSAGE: cause.message,
      QUORATE_CAUSE_HOST: cause.host ?? '',
      QUORATE_CAUSE_OUTPUT: cause.output,
      QUORATE_CAUSE_LINK: cause.link ?? '',
      QUORATE_CAUSE_TEXT: cause.text,
    }),
  }
}

/**
 * Returns the start of a command line that applies the limits of a job. It has full paths, because the job
 * can change PATH.
 */
function limitsOf({ spec: { limits = {} } }: RunAttempt): string[] {
  const { cpu, memoryMb, nice } = limits
  const resources = [
    ...(cpu === undefined ? [] : [`--cpu=${Math.ceil(parseDuration(cpu) / 1_000)}`]),
    ...(memoryMb === undefined ? [] : [`--as=${memoryBytes(memoryMb)}`]),
  ]
  return [
    ...(resources.length === 0 ? [] : ['/usr/bin/prlimit', ...resources, '--']),
    ...(nice === undefined ? [] : ['/usr/bin/nice', '-n', `${nice}`]),
  ]
}
