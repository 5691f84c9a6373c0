// The responses that a real etcd gave to one seed, so that `npm test` needs no etcd.

import { readFileSync, writeFileSync } from 'node:fs'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { Exchange } from './play.ts'

export const recorded = { seed: 1, count: 600 }

const file = new URL('recording.json.gz', import.meta.url)

export const readRecording = (): Exchange[] => JSON.parse(gunzipSync(readFileSync(file)).toString())

export const writeRecording = (all: readonly Exchange[]): void =>
  writeFileSync(file, gzipSync(JSON.stringify(all)))
