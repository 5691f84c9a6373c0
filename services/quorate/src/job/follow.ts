// Streams the output of a job's run to the terminal, for `quorate job run --wait` and
// `quorate job logs --follow`.

import type { JobClient, RunInfo } from '@quorate/client'
import { type Io, plain } from '@quorate/server/internal/command-line'
import { announceWait } from '@quorate/server/internal/commands'
import { exitCodes } from '../errors.ts'
import { explainRun, warnAboutJobs } from './output.ts'

/** A run may wait for hours before it starts, so after this delay we tell the user why. */
const explainAfterMs = 2_000

/** Prints a run's output until it finishes, followed by the reason if it failed. Returns its exit code. */
export async function followRun(client: JobClient, id: number, io: Io): Promise<number> {
  const timer = setTimeout(() => {
    // Errors can be ignored here, because the stream fails as well if no node responds.
    explainIfWaiting(client, id, io).catch(() => {})
  }, explainAfterMs)

  try {
    const run = await printOutput(client, id, io)
    if (run === undefined || run.status === 'succeeded') return 0

    printStatus(id, run, io)
    return run.exitCode || exitCodes.failure
  } finally {
    clearTimeout(timer)
  }
}

/** Prints the output as it arrives. Returns the finished run, or `undefined` if the stream closes first. */
async function printOutput(client: JobClient, id: number, io: Io): Promise<RunInfo | undefined> {
  using waitNotice = announceWait(io, () => `the first output or the end of run ${id}`)
  let finishedRun: RunInfo | undefined

  // `io.out` appends a newline, so an incomplete line is held back until its remainder arrives.
  let partialLine = ''

  for await (const event of client.follow(id, { signal: io.signal })) {
    // The wait is over as soon as the first event arrives.
    waitNotice[Symbol.dispose]()

    if (event.type === 'end') {
      finishedRun = event.run
      continue
    }

    if (event.missed > 0) {
      // The remainder of the line was dropped, so there is no point in holding it back.
      if (partialLine !== '') await io.out(partialLine)
      partialLine = ''
      io.problem(`${event.missed} characters of the output are no longer kept`)
    }

    const lines = (partialLine + event.text).split('\n')
    partialLine = lines.pop() ?? ''
    if (lines.length > 0) await io.out(lines.join('\n'))
  }

  if (partialLine !== '') await io.write(partialLine)
  return finishedRun
}

async function explainIfWaiting(client: JobClient, id: number, io: Io): Promise<void> {
  const run = await client.getRun(id)
  if (run?.status !== 'waiting') return
  printStatus(id, run, io)

  const job = await client.get(run.job)
  if (job !== null) warnAboutJobs([job], io)
}

function printStatus(id: number, run: RunInfo, io: Io): void {
  io.problem(plain(`Run ${id}: ${run.status}. ${explainRun(run)}`))
}
