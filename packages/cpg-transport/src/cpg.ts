// A TypeScript binding for libcpg, the client library of Corosync's closed process groups (CPG). A process
// opens a `Cpg`, joins a named group and multicasts messages, which Corosync delivers to all members,
// including the sender, in the same order. libcpg reports messages and membership changes through the three
// callbacks at the end of this file, which copy their arguments out of native memory and call the
// `CpgHandlers`. membership.ts builds Quorate's transport on this class, and docs/internals/corosync.md lists
// the places where libcpg behaves unexpectedly.

import type { Member } from '@quorate/core'
import {
  CorosyncError,
  checkHandleOptions,
  checkObject,
  copyMemory,
  createHandle,
  Handle,
  type HandleOptions,
  libcpg,
  lookUp,
  trampoline,
  tryAgain,
  within,
} from '@quorate/corosync-ffi'
import type { CpgHandlers } from './cpg-events.ts'
import {
  allocateAddressList,
  allocateDescription,
  decodeAddresses,
  decodeDescription,
  encodeModelV1,
  encodeName,
  Iovecs,
  modelV1,
  type NativeRingId,
  readAddresses,
  readName,
  readNodeIds,
  toRingId,
} from './structures.ts'

/** `cpg_guarantee_t`. `FIFO` is the same as `AGREED`. Corosync implements neither `UNORDERED` nor `SAFE`. */
const guarantees = { UNORDERED: 0, FIFO: 1, AGREED: 2, SAFE: 3 } as const
export type CpgGuarantee = keyof typeof guarantees

/** `cpg_iteration_type_t`. `NAME_ONLY` lists each group once, with node id 0 and process id 0. */
const iterationTypes = { NAME_ONLY: 1, ONE_GROUP: 2, ALL: 3 } as const

/** A member of a group, on any node of the cluster. */
export interface CpgGroupMember extends Member {
  readonly group: string
}

/** The per-connection state that the C callbacks need. */
interface CpgReceiver {
  readonly handlers: CpgHandlers

  /** Name of the group that this handle joined, kept here to avoid decoding it from every message. */
  group: string
}

/** CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF, which makes a join also report the current ring. */
const deliverInitialTotemConf = 1

/** How long `join` and `leave` keep retrying while the daemon returns CS_ERR_TRY_AGAIN. */
const retryTimeoutMs = 10_000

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
  readonly #iovecs = new Iovecs()
  #phase: 'unjoined' | 'joining' | 'joined' | 'left' = 'unjoined'

  // Output parameters that libcpg fills in once, during `open`.
  readonly #nodeid = new Uint32Array(1)
  readonly #atomicBytesMax = new Uint32Array(1)

  /**
   * Connects to the local daemon. See cpg_model_initialize(3).
   *
   * @throws {CorosyncError} `LIBRARY_MISSING` if libcpg is not installed; `CS_ERR_LIBRARY` if Corosync is not
   * running; `CS_ERR_ACCESS` if this user may not connect
   */
  static async open(handlers: CpgHandlers = {}, options: HandleOptions = {}): Promise<Cpg> {
    const call = 'cpg_model_initialize'
    checkObject(call, 'handlers', handlers, ['deliver', 'confchg', 'totemConfchg', 'down'])
    checkHandleOptions(call, options)

    const modelData = encodeModelV1(registerCallbacks(), deliverInitialTotemConf)
    const handle = await createHandle(libcpg, call, modelV1, modelData, null)
    const cpg = new Cpg({
      library: libcpg,
      prefix: 'cpg',
      handle,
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

  /** The id of this node. See cpg_local_get(3). */
  get nodeid(): number {
    return this.#nodeid[0] as number
  }

  /** This process, as the group's members see it after the join. */
  get self(): Member {
    return { nodeid: this.nodeid, pid: process.pid }
  }

  /** Size of the largest message that libcpg sends in one piece. See cpg_max_atomic_msgsize_get(3). */
  get atomicBytesMax(): number {
    return this.#atomicBytesMax[0] as number
  }

  /** Corosync always reports `DISABLED`, so rely on `mcast` instead. See cpg_flow_control_state_get(3). */
  get flowControlState(): 'DISABLED' | 'ENABLED' {
    const stateOut = new Int32Array(1)
    this.call('cpg_flow_control_state_get', stateOut)
    return stateOut[0] === 0 ? 'DISABLED' : 'ENABLED'
  }

  /**
   * Joins a group, retrying for up to 10 s while the ring is changing, or while a handle that this process
   * closed is still leaving the group. A handle can join only once, because a second join would loop forever
   * inside libcpg. See cpg_join(3).
   *
   * @throws {QuorateError} `BadOption` if `group` is not a valid group name
   * @throws {CorosyncError} `CS_ERR_EXIST` if this process is already in the group; `CS_ERR_BAD_OPERATION` if
   * this handle has joined before
   */
  async join(group: string): Promise<void> {
    const name = encodeName(group)
    this.#requireUnjoined()

    this.receiver.group = group
    this.#phase = 'joining'

    try {
      await tryAgain(retryTimeoutMs, () => this.callOnThread('cpg_join', name))
      this.#phase = 'joined'
    } catch (error) {
      this.#phase = 'unjoined'
      throw error
    }
  }

  /**
   * Leaves the group. Close the handle afterwards, because it keeps receiving messages and cannot join again.
   * See cpg_leave(3).
   */
  async leave(): Promise<void> {
    this.#requireJoined('cpg_leave')

    const name = encodeName(this.receiver.group)
    await tryAgain(retryTimeoutMs, () => this.callOnThread('cpg_leave', name))
    this.#phase = 'left'
  }

  /**
   * Multicasts the buffers to the group as one message. See cpg_mcast_joined(3).
   *
   * @returns false if flow control, a membership change or a hung daemon kept the message from being sent, in
   * which case you should try again
   * @throws {RangeError} if there are more than 63 buffers, or the message is longer than `atomicBytesMax`
   * (libcpg would split it into fragments, which new members miss)
   * @throws {CorosyncError} `CS_ERR_NOT_EXIST` if the handle is not in a group (libcpg would drop the message
   * and return CS_OK)
   */
  mcast(bytes: Uint8Array | readonly Uint8Array[], guarantee: CpgGuarantee = 'AGREED'): boolean {
    const call = 'cpg_mcast_joined'
    this.#requireJoined(call)

    const buffers = Array.isArray(bytes) ? bytes : [bytes as Uint8Array]
    const length = this.#iovecs.fill(buffers)
    if (length > this.atomicBytesMax) {
      throw new RangeError(
        `The message has ${length} bytes, and at most ${this.atomicBytesMax} can be sent in one piece. ` +
          'Split it.',
      )
    }

    const guaranteeCode = lookUp(call, 'guarantee', guarantee, guarantees)
    const wasSent = this.send(call, guaranteeCode, this.#iovecs.memory, this.#iovecs.count)
    this.#iovecs.clear()
    return wasSent
  }

  /** Returns the members of any group, as this node knows them. See cpg_membership_get(3). */
  members(group: string): Member[] {
    const listOut = allocateAddressList()
    const countOut = new Int32Array(1)
    this.call('cpg_membership_get', encodeName(group), listOut, countOut)

    const addresses = decodeAddresses(listOut, countOut[0] as number)
    return addresses.map(({ nodeid, pid }) => ({ nodeid, pid }))
  }

  /** Lists the cluster's groups and their members. See cpg_iteration_initialize(3). */
  groups(type: 'NAME_ONLY' | 'ALL'): CpgGroupMember[]
  groups(type: 'ONE_GROUP', group: string): CpgGroupMember[]
  groups(type: keyof typeof iterationTypes, group?: string): CpgGroupMember[] {
    const call = 'cpg_iteration_initialize'
    const needsName = type === 'ONE_GROUP' || group !== undefined
    const name = needsName ? encodeName(group as string) : null
    const typeCode = lookUp(call, 'type', type, iterationTypes)

    const iteratorOut = new BigUint64Array(1)
    this.call(call, typeCode, name, iteratorOut)
    const iterator = iteratorOut[0] as bigint

    try {
      return collectMembers(iterator)
    } finally {
      libcpg.call('cpg_iteration_finalize', iterator)
    }
  }

  /**
   * Leaves the group and frees the handle, which takes a few seconds at most, even if the daemon hangs.
   * During a blocking dispatch, `close` cannot wait for the leave, so the other members see the reason
   * PROCDOWN. See cpg_finalize(3).
   */
  override async close(): Promise<void> {
    const canLeave = this.open && this.#phase === 'joined' && !this.blocking
    if (canLeave) {
      // If the leave fails or takes too long, the daemon reports PROCDOWN instead.
      const leaving = this.leave().catch((error: unknown) => {
        if (!(error instanceof CorosyncError)) throw error
      })
      await within(leaveTimeoutMs, leaving, () => undefined)
    }

    await super.close()
  }

  #requireUnjoined(): void {
    if (this.#phase === 'unjoined') return

    const { group } = this.receiver
    const hint = `This handle has already joined ${group}. A handle can join once: open another one.`
    throw new CorosyncError('CS_ERR_BAD_OPERATION', 'cpg_join', hint)
  }

  #requireJoined(call: string): void {
    if (this.#phase === 'joined') return

    const hasLeft = this.#phase === 'left'
    const hint = hasLeft ? 'This handle has left its group. Open a new handle.' : 'Join a group first.'
    throw new CorosyncError('CS_ERR_NOT_EXIST', call, hint)
  }
}

/** Runs an iterator to its end, which cpg_iteration_next(3) signals with CS_ERR_NO_SECTIONS. */
function collectMembers(iterator: bigint): CpgGroupMember[] {
  const description = allocateDescription()
  const members: CpgGroupMember[] = []

  try {
    while (true) {
      libcpg.call('cpg_iteration_next', iterator, description)
      members.push(decodeDescription(description))
    }
  } catch (error) {
    if (error instanceof CorosyncError && error.code === 'CS_ERR_NO_SECTIONS') return members
    throw error
  }
}

/** Returns the C addresses of the callbacks below, in the order of the fields of `cpg_model_v1_data_t`. */
function registerCallbacks(): bigint[] {
  return [
    libcpg.callback('cpg_deliver_fn_t', trampoline(onDeliver)),
    libcpg.callback('cpg_confchg_fn_t', trampoline(onConfchg)),
    libcpg.callback('cpg_totem_confchg_fn_t', trampoline(onTotemConfchg)),
  ]
}

function onDeliver(
  receiver: CpgReceiver,
  _handle: bigint,
  _group: bigint,
  nodeid: number,
  pid: number,
  message: bigint,
  length: number,
): void {
  receiver.handlers.deliver?.({
    group: receiver.group,
    from: { nodeid, pid },
    bytes: copyMemory(message, length),
  })
}

function onConfchg(
  receiver: CpgReceiver,
  _handle: bigint,
  group: bigint,
  members: bigint,
  memberCount: number,
  left: bigint,
  leftCount: number,
  joined: bigint,
  joinedCount: number,
): void {
  receiver.handlers.confchg?.({
    group: readName(group),
    members: readAddresses(members, memberCount),
    left: readAddresses(left, leftCount),
    joined: readAddresses(joined, joinedCount),
  })
}

function onTotemConfchg(
  receiver: CpgReceiver,
  _handle: bigint,
  ring: NativeRingId,
  nodeCount: number,
  nodes: bigint,
): void {
  receiver.handlers.totemConfchg?.({
    ring: toRingId(ring),
    nodeids: readNodeIds(nodes, nodeCount),
  })
}
