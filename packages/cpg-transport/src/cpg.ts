// A TypeScript binding for libcpg, the client library of Corosync's closed process groups (CPG). A process
// opens a `Cpg`, joins a named group and multicasts messages, which Corosync delivers to all members,
// including the sender, in the same order. libcpg reports messages and membership changes through the three
// callbacks at the end of this file, which copy their arguments out of native memory and call the
// `CpgHandlers`. membership.ts builds Quorate's transport on this class, and docs/internals/corosync.md lists
// the places where libcpg behaves unexpectedly.

import type { Member } from '@quorate/core'
import type { GroupChange, LeaveReason, RingId } from '@quorate/core/ports'
import {
  CorosyncError,
  checkHandleOptions,
  checkObject,
  copyMemory,
  copyUint32s,
  createHandle,
  Handle,
  type HandleOptions,
  libcpg,
  lookUp,
  trampoline,
  tryAgain,
  within,
} from '@quorate/corosync-ffi'
import {
  addressListMemory,
  decodeAddresses,
  decodeDescription,
  descriptionMemory,
  encodeModelV1,
  encodeName,
  Iovecs,
  modelV1,
  type NativeRingId,
  readAddresses,
  readName,
  type reasons,
  ringId,
} from './structures.ts'

/**
 * Why a process appears in a `CpgConfchg`:
 *
 * - `JOIN`: it called cpg_join.
 * - `LEAVE`: it called cpg_leave.
 * - `NODEDOWN`: its node left the ring.
 * - `NODEUP`: its node joined the ring. When two rings merge, each side reports the other's processes with
 *   this reason.
 * - `PROCDOWN`: it exited, or closed its connection without cpg_leave.
 * - `UNDEFINED`: no reason is given, which is the case for every process in `members`.
 */
export type CpgReason = (typeof reasons)[number]

/** A process in one of the lists of a `CpgConfchg`. */
export interface CpgAddress extends Member {
  readonly reason: CpgReason
}

/** A change in a group's membership (`cpg_confchg_fn_t`). */
export interface CpgConfchg {
  readonly group: string
  /** All members after the change, in the daemon's order. */
  readonly members: readonly CpgAddress[]
  /** Unsorted. A process can be both in `left` and in `joined`. */
  readonly left: readonly CpgAddress[]
  readonly joined: readonly CpgAddress[]
}

/** Converts a confchg into the form that `ViewMerger` takes. */
export function groupChange({ members, joined, left }: CpgConfchg): GroupChange {
  const ringChanging = [...joined, ...left].some(({ reason }) => reason === 'NODEDOWN' || reason === 'NODEUP')
  const departed = left.map(({ reason, ...member }) => ({
    ...member,
    reason: leaveReasons[reason] ?? 'node-lost',
  }))
  return { members, joined, left: departed, ringChanging }
}

const leaveReasons: { readonly [Reason in CpgReason]?: LeaveReason } = {
  LEAVE: 'left',
  PROCDOWN: 'process-died',
}

/** A new ring (`cpg_totem_confchg_fn_t`). It is reported after the `CpgConfchg`s of the same ring change. */
export interface CpgTotemConfchg {
  readonly ring: RingId
  /** All nodes in the ring, whether or not they run a member of the group. */
  readonly nodeids: readonly number[]
}

/** A message (`cpg_deliver_fn_t`). All members receive the group's messages in the same order. */
export interface CpgMessage {
  readonly group: string
  readonly from: Member
  /** A copy of the payload, which the handler may keep or modify. */
  readonly bytes: Uint8Array
}

/** Handlers for the events of a connection. They may call its methods, even `close`, but not `dispatch`. */
export interface CpgHandlers {
  deliver?(message: CpgMessage): void
  confchg?(change: CpgConfchg): void
  totemConfchg?(change: CpgTotemConfchg): void
  /** Called when the daemon dies. Events that were not yet dispatched are lost, and all later calls fail. */
  down?(error: Error): void
}

/** `cpg_guarantee_t`. `FIFO` is the same as `AGREED`. Corosync implements neither `UNORDERED` nor `SAFE`. */
const guarantees = { UNORDERED: 0, FIFO: 1, AGREED: 2, SAFE: 3 } as const
export type CpgGuarantee = keyof typeof guarantees

/** `cpg_iteration_type_t`. `NAME_ONLY` lists each group once, with node id 0 and process id 0. */
const iterationTypes = { NAME_ONLY: 1, ONE_GROUP: 2, ALL: 3 } as const

/** A member of a group, on any node of the cluster. */
export interface CpgGroupMember extends Member {
  readonly group: string
}

/** CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF: a join also reports the current ring. */
const deliverInitialTotemConf = 1
/** How long `join` and `leave` keep retrying while the daemon returns CS_ERR_TRY_AGAIN. */
const membershipTimeoutMs = 10_000
/** How long `close` waits for the daemon to accept the leave. */
const leaveTimeoutMs = 1000

/**
 * A connection to the closed process group service of this node's Corosync.
 *
 * Methods that return a promise wait for the daemon on another thread. Synchronous methods call libcpg on
 * this thread and, with the exception of `mcast`, can block for as long as the daemon hangs. All libcpg
 * errors are thrown as `CorosyncError`.
 *
 * @example
 * const cpg = await Cpg.open({ deliver: (message) => console.log(message.from.nodeid, message.bytes) })
 * await cpg.join('demo')
 * cpg.mcast(Buffer.from('hello'))
 */
export class Cpg extends Handle<CpgReceiver> {
  readonly #nodeid = new Uint32Array(1)
  readonly #iovecs = new Iovecs()
  #phase: 'none' | 'joining' | 'joined' | 'left' = 'none'
  readonly #atomicBytesMax = new Uint32Array(1)

  /**
   * Connects to the local daemon: cpg_model_initialize(3).
   *
   * @throws {CorosyncError} `LIBRARY_MISSING`; `CS_ERR_LIBRARY`: corosync is not running; `CS_ERR_ACCESS`:
   * this user may not connect
   */
  static async open(handlers: CpgHandlers = {}, options: HandleOptions = {}): Promise<Cpg> {
    checkObject('cpg_model_initialize', 'handlers', handlers, ['deliver', 'confchg', 'totemConfchg', 'down'])
    checkHandleOptions('cpg_model_initialize', options)
    // The order must match the fields of cpg_model_v1_data_t.
    const callbacks = [
      libcpg.callback('cpg_deliver_fn_t', trampoline(onDeliver)),
      libcpg.callback('cpg_confchg_fn_t', trampoline(onConfchg)),
      libcpg.callback('cpg_totem_confchg_fn_t', trampoline(onTotemConfchg)),
    ]
    const data = encodeModelV1(callbacks, deliverInitialTotemConf)
    const cpg = new Cpg({
      library: libcpg,
      prefix: 'cpg',
      handle: await createHandle(libcpg, 'cpg_model_initialize', modelV1, data, null),
      receiver: { handlers, group: '' },
      onDown: (error) => handlers.down?.(error),
      ...options,
    })
    try {
      await cpg.callOnThread('cpg_local_get', cpg.#nodeid)
      cpg.call('cpg_max_atomic_msgsize_get', cpg.#atomicBytesMax)
    } catch (error) {
      await cpg.close()
      throw error
    }
    return cpg
  }

  /** Id of this node: cpg_local_get(3). */
  get nodeid(): number {
    return this.#nodeid[0] as number
  }

  /** This process, as the group's members see it after the join. */
  get self(): Member {
    return { nodeid: this.nodeid, pid: process.pid }
  }

  /** Size in bytes of the largest message that libcpg sends in one piece: cpg_max_atomic_msgsize_get(3). */
  get atomicBytesMax(): number {
    return this.#atomicBytesMax[0] as number
  }

  /**
   * cpg_flow_control_state_get(3). Corosync always returns `DISABLED`; rely on the result of `mcast` instead.
   */
  get flowControlState(): 'DISABLED' | 'ENABLED' {
    const state = new Int32Array(1)
    this.call('cpg_flow_control_state_get', state)
    return state[0] === 0 ? 'DISABLED' : 'ENABLED'
  }

  /**
   * Joins a group: cpg_join(3). Retries for up to 10 s if the ring is changing, or if a handle that this
   * process closed is still leaving the group. A handle can join only once, because a second join would loop
   * for ever inside libcpg.
   *
   * @throws {QuorateError} `BadOption`: the name is not a valid group name
   * @throws {CorosyncError} `CS_ERR_EXIST`: this process is already in the group; `CS_ERR_BAD_OPERATION`:
   * this handle has joined before
   */
  async join(group: string): Promise<void> {
    const name = encodeName(group)
    if (this.#phase !== 'none') {
      const hint = `This handle has already joined ${this.receiver.group}. A handle can join once: open another one.`
      throw new CorosyncError('CS_ERR_BAD_OPERATION', 'cpg_join', hint)
    }
    this.receiver.group = group
    this.#phase = 'joining'
    try {
      await tryAgain(membershipTimeoutMs, () => this.callOnThread('cpg_join', name))
      this.#phase = 'joined'
    } catch (error) {
      this.#phase = 'none'
      throw error
    }
  }

  /**
   * Leaves the group: cpg_leave(3). Close the handle afterwards, because it keeps receiving messages and
   * cannot join again.
   */
  async leave(): Promise<void> {
    this.#requireJoined('cpg_leave')
    const name = encodeName(this.receiver.group)
    await tryAgain(membershipTimeoutMs, () => this.callOnThread('cpg_leave', name))
    this.#phase = 'left'
  }

  /**
   * Multicasts the buffers to the group as one message: cpg_mcast_joined(3). Returns true if the message was
   * sent, and false if flow control, a membership change or a hung daemon prevented it, in which case you
   * should try again.
   *
   * @throws {RangeError} there are more than 63 buffers, or the message is longer than `atomicBytesMax`
   * (libcpg would split it into fragments, which new members miss)
   * @throws {CorosyncError} `CS_ERR_NOT_EXIST`: not joined (libcpg would drop the message and return CS_OK)
   */
  mcast(bytes: Uint8Array | readonly Uint8Array[], guarantee: CpgGuarantee = 'AGREED'): boolean {
    const name = 'cpg_mcast_joined'
    this.#requireJoined(name)
    const length = this.#iovecs.fill(Array.isArray(bytes) ? bytes : [bytes as Uint8Array])
    if (length > this.atomicBytesMax) {
      throw new RangeError(
        `The message has ${length} bytes, and at most ${this.atomicBytesMax} can be sent in one piece. Split it.`,
      )
    }
    const { memory, count } = this.#iovecs
    const sent = this.send(name, lookUp(name, 'guarantee', guarantee, guarantees), memory, count)
    this.#iovecs.clear()
    return sent
  }

  /** Returns the members of any group, as this node knows them: cpg_membership_get(3). */
  members(group: string): Member[] {
    const list = addressListMemory()
    const count = new Int32Array(1)
    this.call('cpg_membership_get', encodeName(group), list, count)
    return decodeAddresses(list, count[0] as number).map(({ nodeid, pid }) => ({ nodeid, pid }))
  }

  /**
   * Lists the groups of the cluster and their members: cpg_iteration_initialize(3), _next(3), _finalize(3).
   */
  groups(type: 'NAME_ONLY' | 'ALL'): CpgGroupMember[]
  groups(type: 'ONE_GROUP', group: string): CpgGroupMember[]
  groups(type: keyof typeof iterationTypes, group?: string): CpgGroupMember[] {
    const iteration = new BigUint64Array(1)
    const name = group === undefined && type !== 'ONE_GROUP' ? null : encodeName(group as string)
    const call = 'cpg_iteration_initialize'
    this.call(call, lookUp(call, 'type', type, iterationTypes), name, iteration)
    const description = descriptionMemory()
    const members: CpgGroupMember[] = []
    try {
      for (;;) {
        libcpg.call('cpg_iteration_next', iteration[0] as bigint, description)
        members.push(decodeDescription(description))
      }
    } catch (error) {
      if (error instanceof CorosyncError && error.code === 'CS_ERR_NO_SECTIONS') return members
      throw error
    } finally {
      libcpg.call('cpg_iteration_finalize', iteration[0] as bigint)
    }
  }

  /**
   * Leaves the group and frees the handle: cpg_finalize(3). Takes a few seconds at most, even if the daemon
   * hangs. During a blocking dispatch, `close` cannot wait for the leave, so the other members see the reason
   * PROCDOWN.
   */
  override async close(): Promise<void> {
    if (this.open && this.#phase === 'joined' && !this.blocking) {
      // If the leave fails or takes too long, the daemon reports PROCDOWN instead.
      const left = this.leave().catch((error: unknown) => {
        if (!(error instanceof CorosyncError)) throw error
      })
      await within(leaveTimeoutMs, left, () => undefined)
    }
    await super.close()
  }

  #requireJoined(call: string): void {
    if (this.#phase === 'joined') return
    const hint =
      this.#phase === 'left' ? 'This handle has left its group. Open a new handle.' : 'Join a group first.'
    throw new CorosyncError('CS_ERR_NOT_EXIST', call, hint)
  }
}

interface CpgReceiver {
  readonly handlers: CpgHandlers
  /** Name of the group that this handle joined, kept here to avoid decoding it from every message. */
  group: string
}

function onDeliver(
  to: CpgReceiver,
  _handle: bigint,
  _group: bigint,
  nodeid: number,
  pid: number,
  message: bigint,
  length: number,
): void {
  to.handlers.deliver?.({ group: to.group, from: { nodeid, pid }, bytes: copyMemory(message, length) })
}

function onConfchg(
  to: CpgReceiver,
  _handle: bigint,
  group: bigint,
  members: bigint,
  memberCount: number,
  left: bigint,
  leftCount: number,
  joined: bigint,
  joinedCount: number,
): void {
  to.handlers.confchg?.({
    group: readName(group),
    members: readAddresses(members, memberCount),
    left: readAddresses(left, leftCount),
    joined: readAddresses(joined, joinedCount),
  })
}

function onTotemConfchg(
  to: CpgReceiver,
  _handle: bigint,
  ring: NativeRingId,
  nodeCount: number,
  nodes: bigint,
): void {
  to.handlers.totemConfchg?.({
    ring: ringId(ring),
    nodeids: [...copyUint32s(nodes, nodeCount)],
  })
}
