// Passes odd strings and numbers to every parameter of the client libraries. The compiler checks that the
// list of calls covers every method and option that takes a string or a number.

import {
  type AcquireOptions,
  JobClient,
  type Lock,
  LockClient,
  type LockSession,
  type NodesOptions,
  type PutOptions,
  permits,
  ServiceError,
  type SessionOptions,
  StoreClient,
} from '@quorate/client'
import { Faults, isSenseless, largeNumbers, oddNumbers, oddTexts } from '@quorate/test-support/sweep'
import { suite } from 'uvu'
import { Clients, Stage } from './stage.test-support.ts'

const test = suite('sweep of the clients')
let stage: Stage

test.before(async () => {
  stage = await Stage.open()
})

test.after(() => stage.close())

/** A call's values. `text` and `number` return the odd value for one field, and plain ones for the rest. */
interface Tools extends Pick<Clients, 'store' | 'locks' | 'jobs' | 'options'> {
  readonly session: LockSession
  readonly signal: AbortSignal

  /** @param field the name of the parameter, and other words by which a rejection may name it */
  text(field: string): string

  number(field: string, plain: number): number
}

type Call = (tools: Tools) => Promise<unknown>

type HasData<T> = [Extract<T, string | number>] extends [never] ? false : true

/** The options that take any string or number. */
type All<T> = {
  [Name in keyof T as string extends T[Name] ? Name : number extends T[Name] ? Name : never]-?: T[Name]
}

/** A call for each method whose first parameter is a string or a number. */
type Calls<T> = Record<string, Call> & {
  [Name in keyof T as T[Name] extends (...args: infer Args) => unknown
    ? HasData<Args[0]> extends true
      ? Name
      : never
    : never]: Call
}

/** Reads the first item of a stream, and closes it. */
async function readFirst(stream: AsyncGenerator<unknown>): Promise<void> {
  await stream.next()
  await stream.return(undefined)
}

const buildConnectOptions = ({ options, number }: Tools) => ({
  ...options,
  ...({
    responseTimeoutMs: number('responseTimeoutMs', 60_000),
    deadlineMs: number('deadlineMs', 60_000),
    outageDeadlineMs: number('outageDeadlineMs', 60_000),
    silenceMs: number('silenceMs', 60_000),
  } satisfies All<Omit<NodesOptions, 'token' | 'ca' | 'cert' | 'key'>>),
})

const storeCalls: Calls<StoreClient> = {
  async new(tools) {
    await using client = new StoreClient(buildConnectOptions(tools))
    await readFirst(client.watch('none', { signal: tools.signal }))
  },
  get: ({ store, text }) => store.get(text('key')),
  list: ({ store, text }) => readFirst(store.list(text('prefix'))),
  history: ({ store, text }) => readFirst(store.history(text('key'))),
  putAll: ({ store, text }) => store.putAll([{ key: text('key'), value: text('value') }]),
  import({ store, text, number }) {
    const content = { key: text('key'), value: text('value') }
    const keys = [{ content, createRevision: 1, modRevision: 1, version: 1 }]
    return store.import({ revision: number('revision', 1), keys, leases: [] })
  },
  deletePrefix: ({ store, text }) => store.deletePrefix(text('prefix')),
  compact: ({ store, number }) => store.compact(number('revision', 1)),
  watch: ({ store, text, signal }) => readFirst(store.watch(text('prefix'), { signal })),
  put: ({ store, text, number }) =>
    store.put(text('key'), text('value'), {
      condition: number('condition', 1),
      ttlMs: number('ttlMs', 60_000),
    } satisfies All<PutOptions>),
  delete: ({ store, text, number }) => store.delete(text('key'), { condition: number('condition', 1) }),
}

const lockCalls: Calls<LockClient> = {
  async new(tools) {
    await using client = new LockClient(buildConnectOptions(tools))
    await client.get('none')
  },
  async acquire({ locks, text, number }) {
    await using _ = await locks.acquire(text('lock'), { waitMs: number('waitMs', 60_000) })
  },
  async tryAcquire({ locks, text }) {
    await using _ = await locks.tryAcquire(text('lock'))
  },
  async campaign({ locks, text }) {
    await using _ = await locks.campaign(text('election lock'), text('value'))
  },
  async openSession({ locks, number, text }) {
    await using _ = await locks.openSession({
      ttlMs: number('ttlMs', 60_000),
      graceMs: number('graceMs grace', 1),
      lockDelayMs: number('lockDelayMs', 1),
      application: text('application'),
    } satisfies All<SessionOptions>)
  },
  validate: ({ locks, text, number }) => locks.validate(text('lock'), number('token', 1)),
  observe: ({ locks, text }) => readFirst(locks.observe(text('election lock'))),
  get: ({ locks, text }) => locks.get(text('lock')),
  list: ({ locks, text }) => readFirst(locks.list(text('prefix'))),
  async watch({ locks, text, signal }) {
    const prefix = text('prefix lock')
    const watch = locks.watch(prefix, { signal })
    // The watch yields nothing while no lock has the prefix.
    await Promise.race([watch.next(), stage.untilReceived(prefix, signal)])
  },
  forceRelease: ({ locks, text }) => locks.forceRelease(text('lock')),
}

const sessionCalls: Calls<LockSession> = {
  acquire: ({ session, text, number }) =>
    session.acquire(permits(text('lock'), number('count', 1), number('of', 2 ** 31)), {
      waitMs: number('waitMs', 60_000),
      owner: text('owner'),
      value: text('value'),
    } satisfies All<AcquireOptions>),
  tryAcquire: ({ session, text }) => session.tryAcquire(text('lock')),
  campaign: ({ session, text, number }) =>
    session.campaign(text('election lock'), text('value'), { waitMs: number('waitMs', 60_000) }),
}

const heldCalls: Calls<Lock> = {
  proclaim: async ({ session, text }) => (await session.acquire(stage.newName())).proclaim(text('value')),
  setValue: async ({ session, text }) =>
    (await session.acquire(stage.newName())).setValue(text('name'), text('value')),
}

const jobCalls: Calls<JobClient> = {
  async new(tools) {
    await using client = new JobClient(buildConnectOptions(tools))
    await client.get('none')
  },
  list: ({ jobs, text }) => readFirst(jobs.list(text('prefix'))),
  get: ({ jobs, text }) => jobs.get(text('job')),
  // The sweep of the HTTP interface covers the other fields of a job.
  put: ({ jobs, text, number }) =>
    jobs.put(
      text('job'),
      { handler: text('handler'), retries: number('retries', 1), input: { size: [number('input', 1)] } },
      { condition: number('condition', 1) },
    ),
  delete: ({ jobs, text, number }) => jobs.delete(text('job'), { condition: number('condition', 1) }),
  listRelated: ({ jobs, text }) => readFirst(jobs.listRelated([text('names relatedTo')])),
  checkChange: ({ jobs, text }) => jobs.checkChange(text('job'), { handler: text('handler') }),
  pause: ({ jobs, text }) => jobs.pause(text('job')),
  resume: ({ jobs, text }) => jobs.resume(text('job')),
  run: ({ jobs, text }) => jobs.run(text('job')),
  stop: ({ jobs, number }) => jobs.stop(number('run', 1)),
  runs: ({ jobs, text }) =>
    readFirst(
      jobs.runs({ job: text('job'), text: text('text') } satisfies All<
        Parameters<JobClient['runs']>[0] & {}
      >),
    ),
  getRun: ({ jobs, number }) => jobs.getRun(number('run', 1)),
  output: ({ jobs, number }) => jobs.output(number('run', 1)),
  follow: ({ jobs, number }) => readFirst(jobs.follow(number('run', 1))),
  schedule: ({ jobs, number }) =>
    jobs.schedule({
      fromMs: number('fromMs', 1),
      untilMs: number('untilMs', 1),
      limit: number('limit', 1),
    } satisfies All<Parameters<JobClient['schedule']>[0] & {}>),
  async work({ jobs, text, signal }) {
    const handler = text('handler handlers')
    await Promise.race([jobs.work({ [handler]: () => {} }, { signal }), stage.untilReceived(handler, signal)])
  },
}

const calls = Object.entries({
  StoreClient: storeCalls,
  LockClient: lockCalls,
  LockSession: sessionCalls,
  Lock: heldCalls,
  JobClient: jobCalls,
}).flatMap(([owner, methods]) =>
  Object.entries<Call>(methods).map(([name, call]) => [`${owner}.${name}`, call] as const),
)

/** Codes that say something about the state of the service, and not about the parameters. */
const stateErrorCodes = ['not-found', 'no-lock', 'revision-mismatch']

/** Makes a call with `value` in the field `odd`. Returns the call's fields, and its rejection message. */
async function attempt(clients: Clients, call: Call, odd: string | null, value?: unknown) {
  const fields = new Map<string, 'text' | 'number'>()
  const chooseValue = <T>(field: string, plain: T): T => {
    fields.set(field, typeof plain === 'string' ? 'text' : 'number')
    return field === odd ? (value as T) : plain
  }

  const controller = new AbortController()
  await using session = await clients.locks.openSession({ ttlMs: 60_000 })
  stage.received.length = 0

  try {
    const text = (field: string): string => chooseValue(field, stage.newName())
    await call({ ...clients, session, signal: controller.signal, text, number: chooseValue })
    return { fields, rejection: null }
  } catch (error) {
    const isAccepted = error instanceof ServiceError && stateErrorCodes.includes(error.code)
    return { fields, rejection: isAccepted ? null : (error as Error).message }
  } finally {
    controller.abort()
  }
}

/** Tries each value in each field of this kind. */
async function sweep<T>(
  url: string,
  kind: 'text' | 'number',
  values: readonly T[],
  isExact: (value: T, field: string) => boolean,
): Promise<Faults> {
  const faults = new Faults()
  await using clients = new Clients(url)

  for (const [title, call] of calls) {
    const plain = await attempt(clients, call, null)
    if (plain.rejection !== null) faults.add(`${title} refuses plain values`, null, plain.rejection)

    for (const [field] of [...plain.fields].filter(([, fieldKind]) => fieldKind === kind)) {
      for (const value of values) {
        const { rejection } = await attempt(clients, call, field, value)
        faults.check(`${title} ${field} at ${url}`, field.split(' '), value, rejection, isExact(value, field))
      }
    }
  }

  return faults
}

test('a string reaches its route unchanged, or is rejected', async () => {
  for (const url of stage.ways.values()) {
    const faults = await sweep(url, 'text', oddTexts, (text) => stage.received.includes(text))
    // The argument is the minimum number of cases that the sweep must have tried.
    faults.assertNone(1_000)
  }
})

/** Durations that only the client counts. It may compute them from a clock, so they can have a fraction. */
const clientSideDurations = [
  'responseTimeoutMs',
  'deadlineMs',
  'outageDeadlineMs',
  'silenceMs',
  'graceMs grace',
  'waitMs',
]
const mayBeEndless = ['deadlineMs', 'outageDeadlineMs', 'waitMs']

test('a number is used exactly as given, or is rejected', async () => {
  // Node.js emits a warning if a timer gets a duration that it cannot represent.
  const overflows: Error[] = []
  process.on('warning', (warning) => warning.name.startsWith('Timeout') && overflows.push(warning))

  const isExact = (value: number, field: string): boolean => {
    if (field === 'input') return stage.received.includes(value)
    if (!clientSideDurations.includes(field)) {
      return !isSenseless(value, field) && stage.received.includes(value)
    }
    if (overflows.splice(0).length > 0) return false
    return value >= 2 ** 53 ? mayBeEndless.includes(field) : !isSenseless(Math.ceil(value), field)
  }

  // With a timeout of 1.5 ms, a healthy node would look like a failed one.
  const numbers = [...oddNumbers.map((value) => (value === 1.5 ? 30_000.5 : value)), ...largeNumbers]
  const faults = await sweep(stage.url, 'number', numbers, isExact)

  faults.assertNone(200)
})

test('a missing name or value is not sent as a string', async () => {
  const faults = new Faults()
  await using clients = new Clients(stage.url)

  for (const [title, call] of calls) {
    for (const [field, kind] of (await attempt(clients, call, null)).fields) {
      // These have a default, or are the keys of an object.
      if (kind !== 'text' || /^(prefix|handler)/.test(field)) continue
      const { rejection } = await attempt(clients, call, field, undefined)
      const isExact =
        !stage.received.includes('undefined') && (title !== 'StoreClient.put' || rejection !== null)
      faults.check(`${title} ${field}`, field.split(' '), undefined, rejection, isExact)
    }
  }

  faults.assertNone(20)
})

test.run()
