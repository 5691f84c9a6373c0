// The main function of a replica process. It opens a replica of the `registers` machine, executes the
// requests that its parent sends over IPC, and reports the replica's events. The parent's side is in
// replica-process.ts.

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
  computeDigest,
  flattenRegisters,
  type RegisterResult,
  type ReplicaSettings,
  type RequestMessage,
  type Requests,
  registerAt,
  registers,
  type StatusSummary,
} from './registers.ts'

type RegisterReplica = Replica<typeof registers>

export type ReplicaPorts = Pick<ReplicaOptions, 'transport' | 'storage'>

const openRetryDelayMs = 100

/** `CorosyncError` codes which mean that the daemon is down, is busy, or has dropped the connection. */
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
 * Opens the replica, and serves until the parent requests `close` or exits. The settings are read from
 * the first command line argument.
 *
 * @param openWith the `openReplica` to use, for example one from a copy of core with a seeded fault
 */
export async function serveReplica(
  makePorts: (settings: ReplicaSettings) => Promise<ReplicaPorts>,
  openWith: typeof openReplica = openReplica,
): Promise<void> {
  process.on('disconnect', () => process.exit())

  const settings = JSON.parse(process.argv[2] ?? '') as ReplicaSettings
  const { group, voters, limits } = settings

  // Requests are accepted right away, so their handlers must cope with a replica that is not open yet.
  let replica: RegisterReplica | undefined
  process.on('message', (request: RequestMessage) => respond(request, replica))

  replica = await openWithRetries(async () => {
    // A failed attempt closes the storage, so each attempt needs new ports.
    const ports = await makePorts(settings)
    const inMemory = ports.storage === undefined
    return openWith({ machine: registers, ...ports, inMemory, group, voters, limits })
  })

  for (const name of reportedEvents) {
    replica.on(name, (event) => report(name, serializeEvent(event)))
  }
  report('opened')
}

/**
 * Retries for as long as the daemon is unavailable, and lets any other error crash the process. There is no
 * timeout here, because the parent decides how long to wait and then quotes the last `open-failed` report.
 */
async function openWithRetries(open: () => Promise<RegisterReplica>): Promise<RegisterReplica> {
  let lastFailure = ''

  for (;;) {
    try {
      return await open()
    } catch (error) {
      const { code = '', message } = error as NodeJS.ErrnoException
      if (!transientCodes.has(code)) throw error

      if (message !== lastFailure) report('open-failed', message)
      lastFailure = message
      await sleep(openRetryDelayMs)
    }
  }
}

/** Compares the name, because a copy of core with a seeded fault can have its own `QuorateError` class. */
const isQuorateError = (error: unknown): error is QuorateError =>
  error instanceof Error && error.name === 'QuorateError'

function serializeEvent(event: unknown): string {
  return JSON.stringify(event, (_, value) => {
    if (typeof value === 'bigint') return String(value)
    return value instanceof Error ? value.message : value
  })
}

async function respond(
  { number, kind, asked: params }: RequestMessage,
  replica: RegisterReplica | undefined,
): Promise<void> {
  try {
    const handler = handlers[kind] as (replica: RegisterReplica | undefined, params: unknown) => unknown
    process.send?.({ number, response: await handler(replica, params) })
  } catch (error) {
    process.send?.({ number, error: (error as Error).message })
  }
}

type RequestHandlers = {
  readonly [Kind in keyof Requests]: (
    replica: RegisterReplica | undefined,
    params: Parameters<Requests[Kind]>[0],
  ) => Promise<ReturnType<Requests[Kind]>>
}

const handlers: RequestHandlers = {
  client: (replica, { input, deadlineMs }) => performClientOperation(replica, input, deadlineMs),
  status: async (replica) => (replica === undefined ? null : summarizeStatus(replica)),
  digest: (replica, { deadlineMs }) => requireOpen(replica).read(computeDigest, { deadlineMs }),
  contents: (replica, { deadlineMs }) => requireOpen(replica).read(flattenRegisters, { deadlineMs }),
  changeVoters: (replica, options) => requireOpen(replica).admin.changeVoters(options),
  async close(replica) {
    await replica?.close()

    // Disconnecting exits the process, so it is deferred until the response has been sent.
    setImmediate(() => process.disconnect?.())
    return null
  },
}

function requireOpen(replica: RegisterReplica | undefined): RegisterReplica {
  if (replica === undefined) throw new Error('The replica is not open yet: wait for the report `opened`.')
  return replica
}

/** Performs and times an operation. A `QuorateError` becomes part of the result instead of being thrown. */
async function performClientOperation(
  replica: RegisterReplica | undefined,
  input: ClientInput,
  deadlineMs: number,
): Promise<RegisterResult> {
  const invokedAt = instantMs()
  if (replica === undefined) return { invokedAt, returnedAt: invokedAt, became: 'unapplied', code: 'NotOpen' }

  try {
    const response = await callReplica(replica, input, deadlineMs)
    return { ...response, invokedAt, returnedAt: instantMs(), became: 'ok' }
  } catch (error) {
    if (!isQuorateError(error)) throw error

    // A failed read never has an effect, whereas a failed write may have been applied.
    const defaultOutcome = input.type === 'read' ? 'unapplied' : 'unknown'
    const became = error.outcome ?? defaultOutcome
    return { invokedAt, returnedAt: instantMs(), became, code: error.code }
  }
}

async function callReplica(
  replica: RegisterReplica,
  input: ClientInput,
  deadlineMs: number,
): Promise<Pick<RegisterResult, 'value' | 'place'>> {
  const caller = replica.with({ deadlineMs })

  switch (input.type) {
    case 'read': {
      const { value, applied } = await caller.read((state) => registerAt(state, input.key))
      return { value, place: applied.length }
    }
    case 'write':
      await caller.submit.write(input)
      return {}
    case 'compare-and-set':
      return { value: await caller.submit.compareAndSet(input) }
  }
}

function summarizeStatus(replica: RegisterReplica): StatusSummary {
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
