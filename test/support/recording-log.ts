// A logger that keeps its lines in memory, for tests of the audit log. An audited action logs two lines: one
// without a status when it starts, and one with its outcome.

import type { DevOptions } from '@quorate/server'
import { equal, is, ok } from 'uvu/assert'

interface Line {
  readonly audit?: { readonly identity: string; readonly from?: string; readonly status?: number }
  readonly event?: object
}

const lineLengthMax = 3_000

/** Rejections log up to 11 lines a minute per identity, and on a slow host a flood spans two minutes. */
const rejectionLinesMax = 22

export class RecordingLog {
  readonly lines: Line[] = []

  get logger(): DevOptions['log'] {
    const record = (fields: unknown, message?: string) => this.lines.push({ ...Object(fields), message })
    const logger = {
      fatal: record,
      error: record,
      warn: record,
      info: record,
      debug() {},
      trace() {},
      child: (): object => logger,
    }
    return logger as unknown as DevOptions['log']
  }

  /** Empties the log. Returns each audit line's status, or `start` for a line that precedes an action. */
  takeOutcomes(): (number | 'start')[] {
    const audits = this.lines.splice(0).flatMap(({ audit }) => audit ?? [])
    return audits.map(({ status }) => status ?? 'start')
  }

  /**
   * Checks that a flood of requests logged only short lines and few rejections. Only `actors` may have
   * started an action.
   */
  assertBounded(actors: readonly string[]): void {
    // Events are allowed because the timeline applies its own limit to them.
    const unexpectedLine = this.lines.find(({ audit, event }) => audit === undefined && event === undefined)
    equal(unexpectedLine, undefined)

    const overlongLine = this.lines.find((line) => JSON.stringify(line).length > lineLengthMax)
    is(overlongLine, undefined)

    const audits = this.lines.flatMap(({ audit }) => audit ?? [])
    ok(audits.length > 0)

    for (const name of new Set(audits.map(({ identity }) => identity))) {
      const lines = audits.filter(({ identity }) => identity === name)
      const actions = lines.filter(({ from, status }) => from !== undefined && status === undefined)
      if (!actors.includes(name)) equal(actions, [])

      const rejectionLines = lines.length - 2 * actions.length
      ok(rejectionLines <= rejectionLinesMax, `${name} has ${lines.length} lines`)
    }
  }
}
