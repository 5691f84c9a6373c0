// Runs a job's command in a shell, with the job's user, environment and resource limits.

import type { DescribedCause, JobSpec } from '@quorate/client'
import { parseDuration } from '@quorate/client/base'
import type { Launcher } from '@quorate/privileged'
import { memoryBytes } from '../machine/job-spec.ts'
import type { AttemptResult } from '../machine/state.ts'
import type { RunAttempt } from './attempt.ts'
import { readSecrets } from './secrets.ts'

/**
 * Time between SIGTERM and SIGKILL. The replica waits at most five seconds for a stopped attempt to finish,
 * and the last output must be reported by then.
 */
const killAfterMs = 4_000

const defaultPath = '/usr/local/bin:/usr/bin:/bin'

type Variables = Record<string, string>

/** Runs an attempt's command until it exits or the lease ends. It succeeds if its exit code is 0. */
export async function runCommand(attempt: RunAttempt, launcher: Launcher): Promise<AttemptResult> {
  const { spec, lease, output } = attempt
  const secrets = await readSecrets(spec.envFiles, attempt, launcher)

  const commandLine = [...limitsPrefix(spec), '/bin/sh', '-c', `${spec.command}`]
  const env = {
    ...inheritedVariables(),
    SHELL: '/bin/sh',
    ...spec.env,
    ...secrets,
    ...attemptVariables(attempt),
    ...causeVariables(attempt.cause),
  }

  const { code, signal } = await launcher.launch(commandLine, {
    lease,
    killAfterMs,
    user: spec.user,
    directory: spec.directory,
    env,
    output: output.write,
  })
  if (code === 0) return { ok: true, exitCode: code, message: '' }

  const message = signal === null ? `Exit code ${code}` : `Killed by ${signal}`
  return { ok: false, exitCode: code, message }
}

/** Commands inherit only a few of this process's variables, because others may hold the service's secrets. */
function inheritedVariables(): Variables {
  const { PATH = defaultPath, LANG, TZ } = process.env

  const variables: Variables = { PATH }
  if (LANG !== undefined) variables['LANG'] = LANG
  if (TZ !== undefined) variables['TZ'] = TZ
  return variables
}

function attemptVariables({ job, run, dueMs, attempt, token, lockToken }: RunAttempt): Variables {
  const variables: Variables = {
    QUORATE_JOB: job,
    QUORATE_RUN: `${run}`,
    QUORATE_DUE: new Date(dueMs).toISOString(),
    QUORATE_ATTEMPT: `${attempt}`,
    QUORATE_RUN_TOKEN: `${token}`,
  }

  if (lockToken !== null) variables['QUORATE_LOCK_TOKEN'] = `${lockToken}`
  return variables
}

/** Returns the variables that describe another job's event, if that is what started the run. */
function causeVariables(cause: DescribedCause): Variables {
  if (cause.type !== 'job') return {}

  return {
    QUORATE_CAUSE_JOB: cause.job,
    QUORATE_CAUSE_EVENT: cause.on,
    QUORATE_CAUSE_RUN: `${cause.run ?? ''}`,
    QUORATE_CAUSE_MESSAGE: cause.message,
    QUORATE_CAUSE_HOST: cause.host ?? '',
    QUORATE_CAUSE_OUTPUT: cause.output,
    QUORATE_CAUSE_LINK: cause.link ?? '',
    QUORATE_CAUSE_TEXT: cause.text,
  }
}

/** Returns a command prefix that applies a job's limits. Paths are absolute, because jobs can change PATH. */
function limitsPrefix({ limits = {} }: JobSpec): string[] {
  const { cpu, memoryMb, nice } = limits

  const prlimitOptions: string[] = []
  if (cpu !== undefined) {
    const cpuSeconds = Math.ceil(parseDuration(cpu) / 1_000)
    prlimitOptions.push(`--cpu=${cpuSeconds}`)
  }
  if (memoryMb !== undefined) prlimitOptions.push(`--as=${memoryBytes(memoryMb)}`)

  const prefix: string[] = []
  if (prlimitOptions.length > 0) prefix.push('/usr/bin/prlimit', ...prlimitOptions, '--')
  if (nice !== undefined) prefix.push('/usr/bin/nice', '-n', `${nice}`)
  return prefix
}
