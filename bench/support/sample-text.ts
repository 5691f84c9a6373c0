// Generates values that look random, but are the same in every run. A value that repeats one byte would favour
// any system that compresses its data.

import { createHash } from 'node:crypto'

export function sampleText(length: number): string {
  return Buffer.from(sampleBytes(length)).toString('base64').slice(0, length)
}

export function sampleBytes(length: number): Uint8Array {
  return new Uint8Array(createHash('shake256', { outputLength: length }).digest())
}
