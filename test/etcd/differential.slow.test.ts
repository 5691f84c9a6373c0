// A small part of the differential test, against recorded responses. differential.all.test.ts says how to
// record them.

import { readEtcdProtocol } from '@quorate/store/internal'
import { test } from 'uvu'
import { ok } from 'uvu/assert'
import { countDifferences, playOurs } from './differences.ts'
import { readRecording, recorded } from './recording.ts'

test('the store responds to random requests as etcd did', async () => {
  const theirs = readRecording()
  // The recording must be rich enough to include a watch that saw a deletion.
  ok(theirs.some(({ response }) => JSON.stringify(response['events'] ?? '').includes('DELETE')))

  const ours = await playOurs(readEtcdProtocol(), recorded.seed, recorded.count)
  // This throws on any difference that is not a known one.
  countDifferences(theirs, ours)
})

test.run()
