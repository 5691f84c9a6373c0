// The polling loops of `quorate cluster`, which keep the operator informed while a slow step is in progress.
// Throughout this file, `waitingFor` is a phrase that completes "Waiting for …".

import type { NodeReport, Status } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { longWaitMs } from '@quorate/client/internal'
import { CliError, type Io, plain } from '@quorate/server/internal/command-line'
import {
  announceWait,
  findServiceProblem,
  unresponsive,
  withoutRepeats,
} from '@quorate/server/internal/commands'
import { isEnclosingRun } from '../connection.ts'
import { exitCodes, hasErrorCode } from '../errors.ts'
import type { ClusterClient } from './client.ts'

export const pollIntervalMs = 300

/** Long enough for a node to create its first certificate, or to change the voters. */
export const responseTimeoutMs = 30_000

/** How long a starting node may go without making progress. */
const progressTimeoutMs = 120_000

/** A wait for another node that takes longer than this is unusual, and gets a troubleshooting hint. */
const hintDelayMs = 15_000

/** A new node that has no vote after this long is reported as a standby. */
const voteTimeoutMs = 5_000

/** Repeated commands slow down gradually, because each one is audited, and a job may take hours to finish. */
const backoffFactor = 1.05

/** The result of a command that cannot complete yet. See `waitingResult`. */
interface Waiting {
  readonly waitingFor: string
  readonly runs?: readonly string[] | undefined
}

/**
 * Submits a command repeatedly until it no longer responds with `waitingFor`.
 *
 * @throws {ServiceError} if the command is rejected, or no node responds to the first attempt
 * @throws {CliError} if the command waits for the very job that this process belongs to
 */
export async function submitUntilDone<Result extends object>(
  submit: () => Promise<Result | Waiting>,
  io: Io,
): Promise<Result> {
  const reportWait = createWaitReporter(io)
  let delayMs = pollIntervalMs

  for (let attempt = 1; ; attempt++) {
    const result = await submit().catch((error): Waiting => {
      // Once the wait has started, an outage only prolongs it.
      if (attempt > 1 && hasErrorCode(error, 'unavailable')) return { waitingFor: 'a node to respond' }
      throw error
    })
    if (!('waitingFor' in result)) return result

    const { waitingFor, runs = [] } = result
    if (runs.some(isEnclosingRun)) {
      throw new CliError(
        exitCodes.failure,
        plain(`This command would wait for its own job: ${waitingFor}. Add --kill-jobs`),
      )
    }

    reportWait(waitingFor)
    await pause(delayMs, { signal: io.signal })
    delayMs = Math.min(backoffFactor * delayMs, longWaitMs)
  }
}

/** Awaits `work`, and prints a notice if it takes long. */
export async function withWaitNotice<T>(io: Io, waitingFor: string, work: Promise<T>): Promise<T> {
  using _notice = announceWait(io, () => waitingFor)
  return await work
}

/** Returns a function that prints each new reason for waiting, and a single hint if that reason persists. */
export function createWaitReporter(io: Io): (waitingFor: string) => void {
  let lastReported = ''
  let hintAtMs = 0

  return (waitingFor) => {
    if (waitingFor !== lastReported) {
      io.problem(plain(`Waiting for ${waitingFor}`))
      lastReported = waitingFor
      hintAtMs = performance.now() + hintDelayMs
    } else if (performance.now() > hintAtMs) {
      io.problem('Still waiting. On the host of that node, "journalctl --unit=quorate" may say why')
      hintAtMs = Number.POSITIVE_INFINITY
    }
  }
}

/**
 * Waits until the local node is up to date. Catching up may take any amount of time.
 *
 * @throws {CliError} if the node makes no progress
 */
export async function waitUntilReady(client: ClusterClient, io: Io): Promise<void> {
  const reportOutage = withoutRepeats(io.problem)
  const quietUntilMs = performance.now() + longWaitMs
  let deadlineMs = performance.now() + progressTimeoutMs
  let hasAnnouncedCatchUp = false

  for (;;) {
    const status = await fetchStatusIfAvailable(client)
    const report = status && findLocalReport(status)
    if (report?.state === 'ready') break

    if (report?.state === 'catching-up') {
      if (!hasAnnouncedCatchUp) io.problem('Fetching the data of the cluster ...')
      hasAnnouncedCatchUp = true

      io.progress?.(plain(report.problems[0]?.message ?? ''))
      deadlineMs = performance.now() + progressTimeoutMs
    } else if (performance.now() > quietUntilMs) {
      reportOutage(`Waiting for this node. ${explainOutage(status)}`)
    }

    if (performance.now() > deadlineMs) {
      throw new CliError(exitCodes.failure, plain(`${explainOutage(status)}. Then repeat this command`))
    }

    await pause(pollIntervalMs, { signal: io.signal })
    io.signal.throwIfAborted()
  }

  io.progress?.('')
}

function fetchStatusIfAvailable(client: ClusterClient): Promise<Status | null> {
  return client.status().catch((error) => {
    if (hasErrorCode(error, 'unavailable')) return null
    throw error
  })
}

function explainOutage(status: Status | null): string {
  if (status === null) {
    const { message, hint } = findServiceProblem('quorate') ?? unresponsive('quorate')
    return `${message}. ${hint}`
  }

  if (status.ring?.nodeids.length === 1) {
    return 'Corosync reaches no other host. Allow port 5405, UDP and TCP, between all hosts'
  }
  return status.standing.message
}

/** Waits briefly for the local node to become a voter and serve other hosts. Timing out is not an error. */
export async function waitForVote(client: ClusterClient, { signal }: Io): Promise<void> {
  const deadlineMs = performance.now() + voteTimeoutMs

  while (performance.now() < deadlineMs) {
    signal.throwIfAborted()

    const status = await client.status()
    const report = findLocalReport(status)
    const areVotersChanging = status.voters.next !== null
    if (report?.role === 'voter' && !areVotersChanging && report.url !== null) return

    await pause(pollIntervalMs, { signal })
  }
}

/** Returns the report about the node that the status came from. */
export function findLocalReport({ node, nodes }: Status): NodeReport | undefined {
  return nodes.find((report) => report.node === node)
}
