// A TypeScript binding for libvotequorum, which reports the votes from which Corosync computes its quorum.
// See votequorum_overview(3). To be notified when the quorum changes, use quorum.ts instead.

import { createHandle, Handle, libvotequorum, rejectArgument } from '@quorate/corosync-ffi'

/** The VOTEQUORUM_INFO_* flags, starting with the lowest bit. */
const flagNames = [
  'twoNode',
  'quorate',
  'waitForAll',
  'lastManStanding',
  'autoTieBreaker',
  'allowDownscale',
  'qdeviceRegistered',
  'qdeviceAlive',
  'qdeviceCastVote',
  'qdeviceMasterWins',
] as const

export type VoteQuorumFlag = (typeof flagNames)[number]

/** The state of one node, and of the cluster as the local daemon sees it (`struct votequorum_info`). */
export interface VoteQuorumInfo {
  readonly nodeid: number
  readonly state: 'MEMBER' | 'DEAD' | 'LEAVING'
  readonly votes: number

  /** Number of votes that the node expects the whole cluster to have. */
  readonly expectedVotes: number

  /** The highest `expectedVotes` of any node. */
  readonly highestExpected: number

  /** Sum of the votes of all nodes that are present. */
  readonly totalVotes: number

  /** Number of votes needed for quorum. */
  readonly quorum: number

  readonly flags: Readonly<Record<VoteQuorumFlag, boolean>>
  readonly qdeviceVotes: number

  /** Name of the quorum device, or an empty string if there is none. */
  readonly qdeviceName: string
}

const nodeStates: Readonly<Record<number, VoteQuorumInfo['state']>> = { 1: 'MEMBER', 2: 'DEAD', 3: 'LEAVING' }

/** `struct votequorum_info` starts with these `unsigned int` fields, and ends with the device name. */
const infoFields = [
  'nodeid',
  'state',
  'votes',
  'expectedVotes',
  'highestExpected',
  'totalVotes',
  'quorum',
  'flags',
  'qdeviceVotes',
] as const

const qdeviceNameOffset = infoFields.length * Uint32Array.BYTES_PER_ELEMENT

/** `char qdevice_name[255]`, padded to a multiple of four. */
const qdeviceNameBytes = 256

/** Number of function pointers in `votequorum_callbacks_t`. */
const callbackCount = 3

/** The node id that libvotequorum takes to mean this node. */
const localNode = 0

/** A connection to the votequorum service of this node's Corosync. Every failure is a `CorosyncError`. */
export class VoteQuorum extends Handle {
  /**
   * Connects to the local daemon. See votequorum_initialize(3).
   *
   * @throws {CorosyncError} `CS_ERR_LIBRARY` if Corosync is not running, or has no quorum provider configured
   */
  static async open(): Promise<VoteQuorum> {
    // All callbacks are null, so there is nothing to dispatch.
    const callbacks = new BigUint64Array(callbackCount)
    const handle = await createHandle(libvotequorum, 'votequorum_initialize', callbacks)

    return new VoteQuorum({
      library: libvotequorum,
      prefix: 'votequorum',
      handle,
      receiver: null,
      onDown: () => {},
      autoDispatch: false,
    })
  }

  /**
   * Returns the state of a node, by default the local one. See votequorum_getinfo(3).
   *
   * @throws {CorosyncError} `CS_ERR_NOT_EXIST` if the cluster has never seen the node
   */
  info(nodeid: number = localNode): VoteQuorumInfo {
    const isUint32 = typeof nodeid === 'number' && nodeid === nodeid >>> 0
    if (!isUint32) {
      rejectArgument('votequorum_getinfo', 'nodeid must be an unsigned 32-bit integer', nodeid)
    }

    const struct = new Uint8Array(qdeviceNameOffset + qdeviceNameBytes)
    this.call('votequorum_getinfo', nodeid, struct)
    return decodeInfo(struct)
  }
}

function decodeInfo(struct: Uint8Array): VoteQuorumInfo {
  const words = new Uint32Array(struct.buffer, 0, infoFields.length)
  const field = (name: (typeof infoFields)[number]): number => words[infoFields.indexOf(name)] as number

  return {
    nodeid: field('nodeid'),
    state: nodeStates[field('state')] ?? 'DEAD',
    votes: field('votes'),
    expectedVotes: field('expectedVotes'),
    highestExpected: field('highestExpected'),
    totalVotes: field('totalVotes'),
    quorum: field('quorum'),
    flags: decodeFlags(field('flags')),
    qdeviceVotes: field('qdeviceVotes'),
    qdeviceName: decodeCString(struct.subarray(qdeviceNameOffset)),
  }
}

function decodeFlags(mask: number): VoteQuorumInfo['flags'] {
  const flags = {} as Record<VoteQuorumFlag, boolean>
  for (const [bit, name] of flagNames.entries()) {
    flags[name] = (mask & (1 << bit)) !== 0
  }
  return flags
}

/** Decodes the bytes up to the first NUL. */
function decodeCString(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString().replace(/\0.*/s, '')
}
