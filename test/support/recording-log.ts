// A logger that keeps its lines, for the sweeps of the audit.

import type { DevOptions } from '@quorate/server'
import { equal, is, ok } from 'uvu/assert'

interface Line {
  readonly audit?: { readonly identity: string; readonly from?: string; readonly status?: number }
  readonly event?: object
}

export class RecordingLog {
  readonly lines: Line[] = []

  get logger(): DevOptions['log'] {
    const note = (facts: unknown, message?: string) => this.lines.push({ ...Object(facts), message })
    const logger = {
      fatal: note,
      error: note,
      warn: note,
      info: note,
      debug() {},
      trace() {},
      child: (): object => logger,
    }
    return logger as unknown as DevOptions['log']
  }

  /**
   * Empties the log. Returns the status of each line of the audit, or `start` for a line that precedes an
   * action.
   */
  takeOutcomes(): (number | 'start')[] {
    return this.lines.splice(0).flatMap(({ audit }) => (audit ? [audit.status ?? 'start'] : []))
  }

  /**
   * Checks that a flood has left only short lines, and few rejections. Only `actors` may have started an
   * action.
   */
  assertBounded(actors: readonly string[]): void {
    // The timeline limits its events itself.
    equal(
      this.lines.find(({ audit, event }) => audit === undefined && event === undefined),
      undefined,
    )
    is(
      this.lines.find((line) => JSON.stringify(line).length > 3_000),
      undefined,
    )
    const audits = this.lines.flatMap(({ audit }) => audit ?? [])
    ok(audits.length > 0)
    for (const name of new Set(audits.map(({ identity }) => identity))) {
      const own = audits.filter(({ identity }) => identity === name)
      const actions = own.filter(({ from, status }) => from !== undefined && status === undefined)
      if (!actors.includes(name)) equal(actions, [])
      // A minute has eleven lines, and on a slow host, the flood spans two minutes.
      ok(own.length - 2 * actions.length <= 22, `${name} has ${own.length} lines`)
    }
  }
}
