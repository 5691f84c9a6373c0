// Encodes and decodes the C structs that libcpg and libquorum exchange with us. All of them use natural
// alignment and the host's byte order, so we access them through typed arrays. A "word" is a uint32.
//
// The `decode…` functions work on memory that we own, whereas `read…` functions first copy from a C pointer.

import { isUint8Array } from 'node:util/types'
import { checkGroupName, type RingId } from '@quorate/core/ports'
import { addressOf, copyUint32s, rejectArgument } from '@quorate/corosync-ffi'
import { type CpgAddress, reasons } from './cpg-events.ts'

const wordBytes = Uint32Array.BYTES_PER_ELEMENT

// struct cpg_name { uint32_t length; char value[CPG_MAX_NAME_LENGTH]; }
const nameLengthMax = 128
const nameStructBytes = wordBytes + nameLengthMax
const nameStructWords = nameStructBytes / wordBytes

/** @throws {QuorateError} `BadOption` if `group` is not a valid group name */
export function encodeName(group: string): Uint8Array {
  const value = Buffer.from(checkGroupName(group))

  const struct = new Uint8Array(nameStructBytes)
  const words = new Uint32Array(struct.buffer)
  words[0] = value.length
  struct.set(value, wordBytes)
  return struct
}

function decodeName(words: Uint32Array): string {
  const length = Math.min(words[0] as number, nameLengthMax)
  return Buffer.from(words.buffer, wordBytes, length).toString()
}

export function readName(pointer: bigint): string {
  return decodeName(copyUint32s(pointer, nameStructWords))
}

// struct cpg_address { uint32_t nodeid; uint32_t pid; uint32_t reason; }
const addressWords = 3

/** CPG_MEMBERS_MAX. */
const membersMax = 128

/** Allocates the member list that cpg_membership_get(3) fills in. */
export function allocateAddressList(): Uint32Array {
  return new Uint32Array(membersMax * addressWords)
}

export function decodeAddresses(words: Uint32Array, count: number): CpgAddress[] {
  return Array.from({ length: count }, (_, index) => decodeAddress(words, index * addressWords))
}

function decodeAddress(words: Uint32Array, start: number): CpgAddress {
  const nodeid = words[start] as number
  const pid = words[start + 1] as number
  const reasonCode = words[start + 2] as number
  return { nodeid, pid, reason: reasons[reasonCode] ?? 'UNDEFINED' }
}

export function readAddresses(pointer: bigint, count: number): CpgAddress[] {
  return decodeAddresses(copyUint32s(pointer, count * addressWords), count)
}

/** CPG_MODEL_V1 and QUORUM_MODEL_V1. */
export const modelV1 = 1

/**
 * Encodes a `cpg_model_v1_data_t`, which consists of `int model`, the callback pointers and
 * `unsigned int flags`. Because the pointers are aligned, every field occupies an 8-byte slot. A
 * `quorum_model_v1_data_t` is the same without the flags.
 */
export function encodeModelV1(callbacks: readonly bigint[], flags = 0): BigUint64Array {
  const wordsPerSlot = 2
  const firstCallbackSlot = 1
  const flagsSlot = firstCallbackSlot + callbacks.length

  const slots = new BigUint64Array(flagsSlot + 1)
  const words = new Uint32Array(slots.buffer)

  words[0] = modelV1
  slots.set(callbacks, firstCallbackSlot)
  words[flagsSlot * wordsPerSlot] = flags
  return slots
}

// struct cpg_iteration_description_t { struct cpg_name group; uint32_t nodeid; uint32_t pid; }
const descriptionWords = nameStructWords + 2

/** Allocates the description that cpg_iteration_next(3) fills in. */
export function allocateDescription(): Uint32Array {
  return new Uint32Array(descriptionWords)
}

export function decodeDescription(words: Uint32Array): { group: string; nodeid: number; pid: number } {
  return {
    group: decodeName(words),
    nodeid: words[nameStructWords] as number,
    pid: words[nameStructWords + 1] as number,
  }
}

// struct iovec { void *iov_base; size_t iov_len; }
const iovecFields = 2

/** Maximum number of buffers in a multicast. Any more would make libcpg overrun its stack. */
const buffersMax = 63

/** The `struct iovec[]` of a multicast. It can be reused, because libcpg reads it only during the call. */
export class Iovecs {
  readonly memory: BigUint64Array = new BigUint64Array(iovecFields * buffersMax)

  /** Keeps the buffers from being garbage-collected while libcpg has their addresses. */
  #buffers: readonly Uint8Array[] = []

  get count(): number {
    return this.#buffers.length
  }

  /** Points the iovecs at `buffers`, which are retained until `clear`. Returns their total size in bytes. */
  fill(buffers: readonly Uint8Array[]): number {
    if (buffers.length > buffersMax) {
      throw new RangeError(
        `A multicast can have at most ${buffersMax} buffers (got ${buffers.length}). Join some of them.`,
      )
    }

    this.#buffers = buffers
    let totalBytes = 0

    for (let i = 0; i < buffers.length; i++) {
      const buffer = buffers[i]
      if (!isUint8Array(buffer)) rejectArgument('cpg_mcast_joined', 'A buffer must be a Uint8Array', buffer)

      this.memory[iovecFields * i] = addressOf(buffer)
      this.memory[iovecFields * i + 1] = BigInt(buffer.length)
      totalBytes += buffer.length
    }
    return totalBytes
  }

  clear(): void {
    this.#buffers = []
  }
}

/** A ring id as the FFI library passes it, with a `seq` that is a bigint only if it is large. */
export interface NativeRingId {
  readonly nodeid: number
  readonly seq: number | bigint
}

export function toRingId({ nodeid, seq }: NativeRingId): RingId {
  return { nodeid, seq: BigInt(seq) }
}

export function readNodeIds(pointer: bigint, count: number): number[] {
  return [...copyUint32s(pointer, count)]
}
