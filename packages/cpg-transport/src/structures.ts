// C structures that libcpg and libquorum read and write. All have natural alignment and the byte order of
// this host.

import { isUint8Array } from 'node:util/types'
import { checkGroupName, type RingId } from '@quorate/core/ports'
import { addressOf, copyUint32s, rejectArgument } from '@quorate/corosync-ffi'
import type { CpgAddress } from './cpg.ts'

/** CPG_MAX_NAME_LENGTH, CPG_MEMBERS_MAX. */
const nameBytesMax = 128
const membersMax = 128
/** struct cpg_name: uint32_t length; char value[128]. */
const nameBytes = 4 + nameBytesMax
/** struct cpg_address: three uint32_t. */
const addressWords = 3

/** Returns a `struct cpg_name`. */
export function encodeName(group: string): Uint8Array {
  const name = new Uint8Array(nameBytes)
  const value = Buffer.from(checkGroupName(group))
  new Uint32Array(name.buffer)[0] = value.length
  name.set(value, 4)
  return name
}

function decodeName(words: Uint32Array): string {
  return Buffer.from(words.buffer, 4, Math.min(words[0] as number, nameBytesMax)).toString()
}

/** Reads the `struct cpg_name` at the C address `pointer`. */
export function readName(pointer: bigint): string {
  return decodeName(copyUint32s(pointer, nameBytes / 4))
}

/** Returns memory for the member list that cpg_membership_get(3) fills. */
export function addressListMemory(): Uint32Array {
  return new Uint32Array(membersMax * addressWords)
}

export function decodeAddresses(words: Uint32Array, count: number): CpgAddress[] {
  return Array.from({ length: count }, (_, i) => ({
    nodeid: words[i * addressWords] as number,
    pid: words[i * addressWords + 1] as number,
    reason: reasons[words[i * addressWords + 2] as number] ?? 'UNDEFINED',
  }))
}

/** Reads a list of `count` `struct cpg_address` at the C address `pointer`. */
export function readAddresses(pointer: bigint, count: number): CpgAddress[] {
  return decodeAddresses(copyUint32s(pointer, count * addressWords), count)
}

/** `cpg_reason_t`, in the order of its numbers. */
export const reasons = ['UNDEFINED', 'JOIN', 'LEAVE', 'NODEDOWN', 'NODEUP', 'PROCDOWN'] as const

/** CPG_MODEL_V1 and QUORUM_MODEL_V1. */
export const modelV1 = 1

/**
 * Returns a cpg_model_v1_data_t: int model; callback pointers, aligned to 8; unsigned int flags. A
 * quorum_model_v1_data_t is the same without flags.
 */
export function encodeModelV1(callbacks: readonly bigint[], flags = 0): BigUint64Array {
  const data = new BigUint64Array(callbacks.length + 2)
  const words = new Uint32Array(data.buffer)
  words[0] = modelV1
  data.set(callbacks, 1)
  words[2 * callbacks.length + 2] = flags
  return data
}

/**
 * Returns memory for a struct cpg_iteration_description_t: struct cpg_name group; uint32_t nodeid; uint32_t
 * pid.
 */
export function descriptionMemory(): Uint32Array {
  return new Uint32Array(nameBytes / 4 + 2)
}

/** Decodes the group and member that cpg_iteration_next(3) has written. */
export function decodeDescription(words: Uint32Array): { group: string; nodeid: number; pid: number } {
  return {
    group: decodeName(words),
    nodeid: words[nameBytes / 4] as number,
    pid: words[nameBytes / 4 + 1] as number,
  }
}

/** Maximum number of buffers in a multicast. With more, libcpg writes beyond its stack. */
const buffersMax = 63

/** The struct iovec[] of one multicast. The memory is reused, since libcpg reads it only during the call. */
export class Iovecs {
  readonly memory: BigUint64Array = new BigUint64Array(2 * buffersMax)
  /** Keeps the buffers from being garbage-collected while libcpg has their addresses. */
  #buffers: readonly Uint8Array[] = []

  get count(): number {
    return this.#buffers.length
  }

  /** Fills in the buffers, and keeps them until `clear`. Returns their total length in bytes. */
  fill(buffers: readonly Uint8Array[]): number {
    if (buffers.length > buffersMax) {
      throw new RangeError(
        `A multicast can have at most ${buffersMax} buffers (got ${buffers.length}). Join some of them.`,
      )
    }
    this.#buffers = buffers
    let length = 0
    for (let i = 0; i < buffers.length; i++) {
      const buffer = buffers[i]
      if (!isUint8Array(buffer)) rejectArgument('cpg_mcast_joined', 'A buffer must be a Uint8Array', buffer)
      this.memory[2 * i] = addressOf(buffer)
      this.memory[2 * i + 1] = BigInt(buffer.length)
      length += buffer.length
    }
    return length
  }

  clear(): void {
    this.#buffers = []
  }
}

/** A ring id from koffi, which passes a large `seq` as a bigint. */
export interface NativeRingId {
  readonly nodeid: number
  readonly seq: number | bigint
}

export function ringId({ nodeid, seq }: NativeRingId): RingId {
  return { nodeid, seq: BigInt(seq) }
}
