// The script of a replica process. It opens a replica of `registers`, and executes the orders of its parent
// process.

import { setTimeout as sleep } from 'node:timers/promises'
import {
  openReplica,
  type QuorateError,
  type Replica,
  type ReplicaEventName,
  type ReplicaOptions,
} from '@quorate/core'
import { instantMs } from './journal.ts'
import {
  type ClientInput,
  contentsOf,
  digestOf,
  type OrderMessage,
  type Orders,
  type RegisterResult,
  type ReplicaSettings,
  registerAt,
  registers,
  type StatusSummary,
} from './registers.ts'

type RegisterReplica = Replica<typeof registers>

export type ReplicaPorts = Pick<ReplicaOptions, 'transport' | 'storage'>

const openPauseMs = 100

/** Codes of a `CorosyncError` that say that the daemon is down, is busy, or has dropped the connection. */
const transientCodes = new Set([
  'CS_ERR_LIBRARY',
  'CS_ERR_TRY_AGAIN',
  'CS_ERR_TIMEOUT',
  'CS_ERR_NOT_EXIST',
  'CS_ERR_BAD_HANDLE',
  'CLOSED',
])

const reportedEvents = [
  'quorum',
  'no-quorum',
  'catching-up',
  'current',
  'warning',
  'diverged',
  'down',
  'stopped',
] as const satisfies readonly ReplicaEventName[]

/** Sends a report to the parent process. */
export function report(event: string, text = ''): void {
  process.send?.({ event, text })
}

/**
 * Opens the replica, and serves until the parent process orders `close` or ends. The settings are the first
 * argument of the process.
 *
 * @param openWith the `openReplica` to use, for example that of a copy of core with a seeded fault
 */
export async function serveReplica(
  makePorts: (settings: ReplicaSettings) => Promise<ReplicaPorts>,
  openWith: typeof openReplica = openReplica,
): Promise<void> {
  process.on('disconnect', () => process.exit())
  const settings = JSON.parse(process.argv[2] ?? '') as ReplicaSettings
  let replica: RegisterReplica | undefined
  process.on('message', (order: OrderMessage) => respond(order, replica))
  const { group, voters, limits } = settings
  // A failed attempt closes the storage, so each attempt opens it again.
  replica = await untilOpen(async () =>
    openWith({ machine: registers, ...(await makePorts(settings)), group, voters, limits }),
  )
  for (const name of reportedEvents) replica.on(name, (event) => report(name, textOf(event)))
  report('opened')
}

/**
 * Opens a replica, and waits for the daemon if necessary. Any other error ends the process. The parent
 * process decides how long to wait, and its error then quotes the last `open-failed`.
 */
async function untilOpen(open: () => Promise<RegisterReplica>): Promise<RegisterReplica> {
  let lastFailure = ''
  for (;;) {
    try {
      return await open()
    } catch (error) {
      const { code = '', message } = error as NodeJS.ErrnoException
      if (!transientCodes.has(code)) throw error
      if (message !== lastFailure) report('open-failed', message)
      lastFailure = message
      await sleep(openPauseMs)
    }
  }
}

/** Compares the name, because a copy of core with a seeded fault can have its own class `QuorateError`. */
const isQuorateError = (error: unknown): error is QuorateError =>
  error instanceof Error && error.name === 'QuorateError'

function textOf(event: unknown): string {
  return JSON.stringify(event, (_, value) => {
    if (typeof value === 'bigint') return String(value)
    return value instanceof Error ? value.message : value
  })
}

async function respond({ number, kind, asked }: OrderMessage, replica: RegisterReplica | undefined) {
  try {
    const handler = handlers[kind] as (replica: RegisterReplica | undefined, asked: unknown) => unknown
    process.send?.({ number, response: await handler(replica, asked) })
  } catch (error) {
    process.send?.({ number, error: (error as Error).message })
  }
}

const handlers: {
  readonly [Kind in keyof Orders]: (
    replica: RegisterReplica | undefined,
    asked: Parameters<Orders[Kind]>[0],
  ) => Promise<ReturnType<Orders[Kind]>>
} = {
  client: (replica, { input, deadlineMs }) => perform(replica, input, deadlineMs),
  status: async (replica) => (replica === undefined ? null : summaryOf(replica)),
  digest: (replica, { deadlineMs }) => opened(replica).read(digestOf, { deadlineMs }),
  contents: (replica, { deadlineMs }) => opened(replica).read(contentsOf, { deadlineMs }),
  changeVoters: (replica, options) => opened(replica).admin.changeVoters(options),
  async close(replica) {
    await replica?.close()
    setImmediate(() => process.disconnect())
    return null
  },
}

function opened(replica: RegisterReplica | undefined): RegisterReplica {
  if (replica === undefined) throw new Error('The replica is not open yet: wait for the report `opened`.')
  return replica
}

async function perform(
  replica: RegisterReplica | undefined,
  input: ClientInput,
  deadlineMs: number,
): Promise<RegisterResult> {
  const invokedAt = instantMs()
  if (replica === undefined) return { invokedAt, returnedAt: invokedAt, became: 'unapplied', code: 'NotOpen' }
  try {
    const response = await call(replica, input, deadlineMs)
    return { ...response, invokedAt, returnedAt: instantMs(), became: 'ok' }
  } catch (error) {
    if (!isQuorateError(error)) throw error
    // A read without a response has no effect in any case.
    const became = error.outcome ?? (input.type === 'read' ? 'unapplied' : 'unknown')
    return { invokedAt, returnedAt: instantMs(), became, code: error.code }
  }
}

async function call(
  replica: RegisterReplica,
  input: ClientInput,
  deadlineMs: number,
): Promise<Pick<RegisterResult, 'value' | 'place'>> {
  const caller = replica.with({ deadlineMs })
  if (input.type === 'compare-and-set') return { value: await caller.submit.compareAndSet(input) }
  if (input.type === 'read') {
    const { value, applied } = await caller.read((state) => registerAt(state, input.key))
    return { value, place: applied.length }
  }
  await caller.submit.write(input)
  return {}
}

function summaryOf(replica: RegisterReplica): StatusSummary {
  const { primary, members, applied, committed, divergences, slowConsumers, pending, unreadable, ended } =
    replica.status
  return {
    primary,
    applied,
    committed,
    divergences,
    members: members.map(({ nodeid }) => nodeid),
    left: replica.state.left,
    slowConsumers: slowConsumers.map(({ pid }) => pid),
    pendingCommands: pending.commands,
    unreadable: Object.values(unreadable).reduce((sum, count) => sum + count, 0),
    ended: ended?.message ?? null,
  }
}
