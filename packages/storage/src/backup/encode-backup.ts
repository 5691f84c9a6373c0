// Encodes the data of a replica as a backup. The data is split into frames (format.ts), which are gathered
// into larger blocks for writing or sending.

import { createHash } from 'node:crypto'
import { endOf } from '@quorate/core/internal/tools'
import { encodeRecord, type Stored } from '@quorate/core/ports'
import {
  type BackupHeader,
  encodeFrameHeader,
  endFrameHeader,
  frameHeaderBytes,
  frameKinds,
  preamble,
} from './format.ts'

/** Minimum size of every block except the last. */
const blockBytesMin = 1024 * 1024

interface Frame {
  readonly kind: number
  readonly content: Uint8Array
}

/** Yields the bytes of a backup. Blocks are encoded on demand, so a slow reader costs no extra memory. */
export async function* encodeBackup(stored: Stored): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')

  for await (const block of encodeBlocks(stored)) {
    hash.update(block)
    yield block
  }

  yield hash.digest()
}

/** Yields everything that precedes the digest. */
async function* encodeBlocks(stored: Stored): AsyncGenerator<Buffer> {
  let parts: Uint8Array[] = [preamble]
  let blockBytes = preamble.length

  for await (const { kind, content } of generateFrames(stored)) {
    parts.push(encodeFrameHeader(kind, content.length), content)
    blockBytes += frameHeaderBytes + content.length

    if (blockBytes >= blockBytesMin) {
      yield Buffer.concat(parts)
      parts = []
      blockBytes = 0
    }
  }

  parts.push(endFrameHeader)
  yield Buffer.concat(parts)
}

/** Yields all frames except the `end` frame, whose content is the digest. */
async function* generateFrames(stored: Stored): AsyncGenerator<Frame> {
  const { owner, snapshot, start } = stored
  const snapshotPosition = snapshot && { index: snapshot.index, chain: snapshot.chain }
  const header: BackupHeader = { owner, snapshot: snapshotPosition, start, end: endOf(stored) }

  yield { kind: frameKinds.header, content: Buffer.from(JSON.stringify(header)) }
  yield { kind: frameKinds.record, content: encodeRecord(stored.record) }

  for await (const chunk of snapshot?.chunks ?? []) {
    yield { kind: frameKinds.chunk, content: chunk }
  }

  for (const { payload } of stored.entries) {
    yield { kind: frameKinds.entry, content: payload }
  }
}
