// libquorum and libvotequorum for TypeScript: quorum_overview(3), votequorum_overview(3).

import type { RingId } from '@quorate/core/ports'
import {
  checkHandleOptions,
  checkObject,
  copyUint32s,
  createHandle,
  encodeFlags,
  Handle,
  type HandleOptions,
  libquorum,
  libvotequorum,
  type OpenedHandle,
  rejectArgument,
  trampoline,
} from '@quorate/corosync-ffi'
import { encodeModelV1, modelV1, type NativeRingId, ringId } from './structures.ts'

/** Whether this node is quorate in a ring. */
export interface QuorumNotification {
  readonly quorate: boolean
  /** This notification may arrive before or after CPG reports the same ring. */
  readonly ring: RingId
  readonly members: readonly number[]
}

/** The cluster's nodes have changed. This is reported before the quorum of the same ring. */
export interface NodelistNotification {
  readonly ring: RingId
  readonly members: readonly number[]
  readonly joined: readonly number[]
  readonly left: readonly number[]
}

export interface QuorumHandlers {
  quorum?(notification: QuorumNotification): void
  nodelist?(notification: NodelistNotification): void
  /** The daemon has died. Every call fails from now on. */
  down?(error: Error): void
}

/**
 * CS_TRACK_*. `CURRENT` reports only the current state, and `CHANGES_ONLY` only later changes. `CHANGES`
 * reports both.
 */
const trackFlags = { CURRENT: 1, CHANGES: 2, CHANGES_ONLY: 4 } as const
export type TrackFlag = keyof typeof trackFlags

const quorumSet = 1

/** A connection to the quorum service of this node's Corosync. Every failure is a `CorosyncError`. */
export class Quorum extends Handle<QuorumHandlers> {
  /**
   * `'set'` if a quorum provider such as votequorum is configured. Without one it is `'free'`, and every node
   * is quorate.
   */
  readonly type: 'set' | 'free'

  private constructor(opened: OpenedHandle<QuorumHandlers>, type: 'set' | 'free') {
    super(opened)
    this.type = type
  }

  /** Connects: quorum_model_initialize with model V1. Reports nothing until `track` is called. */
  static async open(handlers: QuorumHandlers = {}, options: HandleOptions = {}): Promise<Quorum> {
    checkObject('quorum_model_initialize', 'handlers', handlers, ['quorum', 'nodelist', 'down'])
    checkHandleOptions('quorum_model_initialize', options)
    const type = new Uint32Array(1)
    const model = encodeModelV1([
      libquorum.callback('quorum_v1_quorum_notification_fn_t', trampoline(onQuorum)),
      libquorum.callback('quorum_v1_nodelist_notification_fn_t', trampoline(onNodelist)),
    ])
    const handle = await createHandle(libquorum, 'quorum_model_initialize', modelV1, model, type, null)
    const opened = {
      library: libquorum,
      prefix: 'quorum',
      handle,
      receiver: handlers,
      onDown: (error: Error) => handlers.down?.(error),
      ...options,
    }
    return new Quorum(opened, type[0] === quorumSet ? 'set' : 'free')
  }

  /** Whether this node is quorate now: quorum_getquorate. */
  get quorate(): boolean {
    const quorate = new Int32Array(1)
    this.call('quorum_getquorate', quorate)
    return quorate[0] !== 0
  }

  /** Starts the notifications: quorum_trackstart. By default they start with the current state. */
  async track(flags: readonly TrackFlag[] = ['CURRENT', 'CHANGES']): Promise<void> {
    const bits = encodeFlags('quorum_trackstart', flags, trackFlags)
    await this.callOnThread('quorum_trackstart', bits)
  }

  /** Stops the notifications: quorum_trackstop. */
  untrack(): void {
    this.call('quorum_trackstop')
  }
}

function onQuorum(
  to: QuorumHandlers,
  _handle: bigint,
  quorate: number,
  ring: NativeRingId,
  memberCount: number,
  members: bigint,
): void {
  to.quorum?.({ quorate: quorate !== 0, ring: ringId(ring), members: [...copyUint32s(members, memberCount)] })
}

function onNodelist(
  to: QuorumHandlers,
  _handle: bigint,
  ring: NativeRingId,
  memberCount: number,
  members: bigint,
  joinedCount: number,
  joined: bigint,
  leftCount: number,
  left: bigint,
): void {
  to.nodelist?.({
    ring: ringId(ring),
    members: [...copyUint32s(members, memberCount)],
    joined: [...copyUint32s(joined, joinedCount)],
    left: [...copyUint32s(left, leftCount)],
  })
}

/** VOTEQUORUM_INFO_*, in the order of their bits. */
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

const nodeStates = { 1: 'MEMBER', 2: 'DEAD', 3: 'LEAVING' } as const

/** State of the node `nodeid`, and of the cluster as the local daemon sees it (`struct votequorum_info`). */
export interface VoteQuorumInfo {
  readonly nodeid: number
  readonly state: 'MEMBER' | 'DEAD' | 'LEAVING'
  readonly votes: number
  /** Votes that the node expects in the whole cluster. */
  readonly expectedVotes: number
  /** Highest `expectedVotes` of all nodes. */
  readonly highestExpected: number
  /** Votes of all nodes that are present. */
  readonly totalVotes: number
  /** Votes needed for quorum. */
  readonly quorum: number
  readonly flags: Readonly<Record<VoteQuorumFlag, boolean>>
  readonly qdeviceVotes: number
  /** Empty without a quorum device. */
  readonly qdeviceName: string
}

/** struct votequorum_info: nine unsigned int, char qdevice_name[255], padded to a multiple of 4. */
const infoBytes = 9 * 4 + 255 + 1
const localNode = 0

/** A connection to the votequorum service of this node's Corosync. Every failure is a `CorosyncError`. */
export class VoteQuorum extends Handle {
  /**
   * Connects: votequorum_initialize(3).
   *
   * @throws {CorosyncError} `CS_ERR_LIBRARY`: corosync is not running, or corosync.conf has no quorum
   * provider
   */
  static async open(): Promise<VoteQuorum> {
    // votequorum_callbacks_t: three pointers. All are null, so there is nothing to dispatch.
    const callbacks = new BigUint64Array(3)
    return new VoteQuorum({
      library: libvotequorum,
      prefix: 'votequorum',
      handle: await createHandle(libvotequorum, 'votequorum_initialize', callbacks),
      receiver: null,
      onDown: () => {},
      autoDispatch: false,
    })
  }

  /**
   * Returns the state of a node, by default this one: votequorum_getinfo(3).
   *
   * @throws {CorosyncError} `CS_ERR_NOT_EXIST`: the cluster has never seen the node `nodeid`
   */
  info(nodeid: number = localNode): VoteQuorumInfo {
    if (typeof nodeid !== 'number' || nodeid !== nodeid >>> 0) {
      rejectArgument('votequorum_getinfo', 'nodeid must be an unsigned integer of 32 bits', nodeid)
    }
    const memory = new Uint8Array(infoBytes)
    this.call('votequorum_getinfo', nodeid, memory)
    const words = new Uint32Array(memory.buffer, 0, 9)
    const word = (index: number): number => words[index] as number
    return {
      nodeid: word(0),
      state: nodeStates[word(1) as keyof typeof nodeStates] ?? 'DEAD',
      votes: word(2),
      expectedVotes: word(3),
      highestExpected: word(4),
      totalVotes: word(5),
      quorum: word(6),
      flags: Object.fromEntries(
        flagNames.map((name, bit) => [name, (word(7) & (1 << bit)) !== 0]),
      ) as VoteQuorumInfo['flags'],
      qdeviceVotes: word(8),
      qdeviceName: Buffer.from(memory.subarray(9 * 4))
        .toString()
        .replace(/\0.*/s, ''),
    }
  }
}
