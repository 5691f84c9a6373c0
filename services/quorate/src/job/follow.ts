// Follows a run until it has ended.

import type { JobClient, RunInfo } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { plain } from '@quorate/server/internal/command-line'
import { announceWait } from '@quorate/server/internal/commands'
import { messageOf, warnAbout } from './output.ts'

/** If a run still waits after this time, `follow` says why, because the run may wait for hours. */
const explainAfterMs = 2_000

/** Prints the output of a run until it ends, and the reason if it has failed. Returns its exit code. */
export async function follow(client: JobClient, id: number, io: Io): Promise<number> {
  const printStatus = (run: RunInfo): void => io.problem(plain(`Run ${id}: ${run.status}. ${messageOf(run)}`))
  const explain = async (): Promise<void> => {
    const run = await client.getRun(id)
    if (run?.status !== 'waiting') return
    printStatus(run)
    const job = await client.get(run.job)
    if (job !== null) warnAbout([job], io)
  }
  // Ignore errors of `explain`: if no node responds, `client.follow` below fails as well.
  const timer = setTimeout(() => void explain().catch(() => {}), explainAfterMs)
  using silence = announceWait(io, () => `the first output or the end of run ${id}`)
  try {
    let ended: RunInfo | undefined
    // Start of a line whose rest has not arrived. `out` adds a line feed, which would split the line.
    let line = ''
    for await (const event of client.follow(id, { signal: io.signal })) {
      silence[Symbol.dispose]()
      if (event.type === 'end') {
        ended = event.run
        continue
      }
      if (event.missed > 0) {
        // The output after `line` was dropped, so print `line` as it is.
        if (line !== '') await io.out(line)
        line = ''
        io.problem(`${event.missed} characters of the output are no longer kept`)
      }
      const lines = `${line}${event.text}`.split('\n')
      line = lines.pop() as string
      if (lines.length > 0) await io.out(lines.join('\n'))
    }
    if (line !== '') await io.write(line)
    if (ended === undefined || ended.status === 'succeeded') return 0
    printStatus(ended)
    return ended.exitCode || 1
  } finally {
    clearTimeout(timer)
  }
}
