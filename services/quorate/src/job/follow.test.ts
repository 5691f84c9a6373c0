import type { JobClient, RunEvent, RunInfo } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { followRun } from './follow.ts'

test('output resumes on a new line after a gap in the middle of a line', async () => {
  const events: RunEvent[] = [
    { type: 'output', text: 'one\ntw', missed: 0 },
    { type: 'output', text: 'ee\nfour\n', missed: 5 },
    { type: 'end', run: { status: 'succeeded' } as RunInfo },
  ]

  const client = {
    follow: async function* () {
      yield* events
    },
  } as unknown as JobClient

  const printed: string[] = []
  const io = {
    out: async (line: string) => void printed.push(line),
    problem: (line: string) => void printed.push(`! ${line}`),
  } as Io

  is(await followRun(client, 1, io), 0)
  equal(printed, ['one', 'tw', '! 5 characters of the output are no longer kept', 'ee\nfour'])
})

test.run()
