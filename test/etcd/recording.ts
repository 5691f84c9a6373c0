// Stores a real etcd's responses for one seed, so that `npm test` can compare against them without running
// etcd. differential.all.test.ts explains how to update the recording.

import { readFileSync, writeFileSync } from 'node:fs'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { Exchange } from './play.ts'

/** The arguments for `play` that produce the recorded requests. */
export const recorded = { seed: 1, count: 600 }

const recordingFile = new URL('recording.json.gz', import.meta.url)

export function readRecording(): Exchange[] {
  const json = gunzipSync(readFileSync(recordingFile)).toString()
  return JSON.parse(json)
}

export function writeRecording(transcript: readonly Exchange[]): void {
  writeFileSync(recordingFile, gzipSync(JSON.stringify(transcript)))
}
