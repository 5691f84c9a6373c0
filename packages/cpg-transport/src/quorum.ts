// A TypeScript binding for libquorum (see quorum_overview(3)). It reports whether this node is quorate, which
// means that its ring, the set of nodes that can currently reach each other, holds enough votes. libquorum
// reports changes through the two callbacks at the end of this file, which copy their arguments out of native
// memory and call the `QuorumHandlers`.

import type { RingId } from '@quorate/core/ports'
import {
  checkHandleOptions,
  checkObject,
  createHandle,
  encodeFlags,
  Handle,
  type HandleOptions,
  libquorum,
  type OpenedHandle,
  trampoline,
} from '@quorate/corosync-ffi'
import { encodeModelV1, modelV1, type NativeRingId, readNodeIds, toRingId } from './structures.ts'

/** Reports whether this node is quorate in a ring. It may arrive before or after CPG reports that ring. */
export interface QuorumNotification {
  readonly quorate: boolean
  readonly ring: RingId
  readonly members: readonly number[]
}

/** Reports that nodes have joined or left. It arrives before the `QuorumNotification` for the same ring. */
export interface NodelistNotification {
  readonly ring: RingId
  readonly members: readonly number[]
  readonly joined: readonly number[]
  readonly left: readonly number[]
}

export interface QuorumHandlers {
  quorum?(notification: QuorumNotification): void
  nodelist?(notification: NodelistNotification): void

  /** Called when the daemon dies. All later calls on the connection fail. */
  down?(error: Error): void
}

/**
 * The CS_TRACK_* flags. `CURRENT` reports only the current state, `CHANGES_ONLY` reports only later changes,
 * and `CHANGES` reports both.
 */
const trackFlags = { CURRENT: 1, CHANGES: 2, CHANGES_ONLY: 4 } as const
export type TrackFlag = keyof typeof trackFlags

/** QUORUM_SET in corosync/quorum.h. */
const quorumTypeSet = 1

/** A connection to the quorum service of this node's Corosync. Every failure is a `CorosyncError`. */
export class Quorum extends Handle<QuorumHandlers> {
  /**
   * `'set'` if a quorum provider such as votequorum is configured. Otherwise it is `'free'`, and every node
   * counts as quorate.
   */
  readonly type: 'set' | 'free'

  private constructor(opened: OpenedHandle<QuorumHandlers>, type: 'set' | 'free') {
    super(opened)
    this.type = type
  }

  /** Connects to the local daemon. Call `track` to receive notifications. See quorum_model_initialize(3). */
  static async open(handlers: QuorumHandlers = {}, options: HandleOptions = {}): Promise<Quorum> {
    const call = 'quorum_model_initialize'
    checkObject(call, 'handlers', handlers, ['quorum', 'nodelist', 'down'])
    checkHandleOptions(call, options)

    // The order must match the fields of quorum_model_v1_data_t.
    const modelData = encodeModelV1([
      libquorum.callback('quorum_v1_quorum_notification_fn_t', trampoline(onQuorum)),
      libquorum.callback('quorum_v1_nodelist_notification_fn_t', trampoline(onNodelist)),
    ])

    const typeOut = new Uint32Array(1)
    const handle = await createHandle(libquorum, call, modelV1, modelData, typeOut, null)
    const type = typeOut[0] === quorumTypeSet ? 'set' : 'free'

    const opened: OpenedHandle<QuorumHandlers> = {
      library: libquorum,
      prefix: 'quorum',
      handle,
      receiver: handlers,
      onDown: (error) => handlers.down?.(error),
      ...options,
    }
    return new Quorum(opened, type)
  }

  /** Whether this node is quorate right now, according to the daemon. See quorum_getquorate(3). */
  get quorate(): boolean {
    const quorateOut = new Int32Array(1)
    this.call('quorum_getquorate', quorateOut)
    return quorateOut[0] !== 0
  }

  /** Subscribes to notifications, by default starting with the current state. See quorum_trackstart(3). */
  async track(flags: readonly TrackFlag[] = ['CURRENT', 'CHANGES']): Promise<void> {
    const mask = encodeFlags('quorum_trackstart', flags, trackFlags)
    await this.callOnThread('quorum_trackstart', mask)
  }

  /** Unsubscribes from notifications. See quorum_trackstop(3). */
  untrack(): void {
    this.call('quorum_trackstop')
  }
}

/** Implements `quorum_v1_quorum_notification_fn_t`. */
function onQuorum(
  handlers: QuorumHandlers,
  _handle: bigint,
  quorate: number,
  ring: NativeRingId,
  memberCount: number,
  members: bigint,
): void {
  handlers.quorum?.({
    quorate: quorate !== 0,
    ring: toRingId(ring),
    members: readNodeIds(members, memberCount),
  })
}

/** Implements `quorum_v1_nodelist_notification_fn_t`. */
function onNodelist(
  handlers: QuorumHandlers,
  _handle: bigint,
  ring: NativeRingId,
  memberCount: number,
  members: bigint,
  joinedCount: number,
  joined: bigint,
  leftCount: number,
  left: bigint,
): void {
  handlers.nodelist?.({
    ring: toRingId(ring),
    members: readNodeIds(members, memberCount),
    joined: readNodeIds(joined, joinedCount),
    left: readNodeIds(left, leftCount),
  })
}
