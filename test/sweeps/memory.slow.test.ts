// No client can fill the memory of the group through one service, whatever the shape of its data (R10.11).

import { combine, Rejection, Table } from '@quorate/core'
import { jobs } from '@quorate/jobs'
import { locks } from '@quorate/locks'
import { store } from '@quorate/store'
import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'

const stateBytesMax = 4 * 1024 * 1024
const parts = { locks, store, jobs }
const machine = combine({ name: 'all', version: 1, parts })
type Stage = MachineStage<typeof machine>
type Step = (stage: Stage, name: string) => unknown

const caller = { name: 'ann', hasShare: true }
const value = new Uint8Array(0)
const pad = (name: string, length: number, filler = 'x'): string => name.padEnd(length, filler)

const put = ({ submit }: Stage, key: string, overrides: object = {}) =>
  submit['store/put']({ key, value, condition: 'any', ttlMs: null, caller, ...overrides })

function acquire(
  { submit, state }: Stage,
  id: string,
  names: string[],
  overrides: object = {},
  client = 'ann',
) {
  if (!state.locks.sessions.has(client)) {
    submit['locks/openSession']({ id: client, client, ttlMs: null, lockDelayMs: 0 })
  }

  const wants = names.map((lock) => ({ lock, mode: 'exclusive' as const }))
  const request = {
    id,
    owner: id,
    wants,
    value: null,
    waitMs: 60_000,
    reentrant: false,
    detectDeadlock: false,
  }

  return submit['locks/acquire']({ ...request, session: client, ...overrides })
}

const putJob = ({ submit }: Stage, name: string, spec: object = {}) =>
  submit['jobs/put']({ name, spec: { handler: 'h', ...spec }, condition: 'any', by: 'ann', hasShare: true })

/** Starts and finishes a run. Old runs make room for new ones, so nothing rejects this. */
function finishRun(stage: Stage, name: string, output: string): void {
  const job = `job${Number(name) % 10}`
  putJob(stage, job, { keepRuns: 1_000 })
  stage.submit['jobs/run']({ name: job, by: 'ann', hasShare: true })

  stage.endEffect(stage.effects[0] as string, {
    status: 'done',
    result: { ok: true, exitCode: 0, message: '', output },
  })
  stage.advance(0)
}

/** The ways in which a client adds data. */
const steps: { readonly [Part in keyof typeof parts]: Readonly<Record<string, Step>> } = {
  store: {
    'short keys': (stage, name) => put(stage, name),
    'long leased keys': (stage, name) => put(stage, pad(name, 1_000), { ttlMs: 60_000 }),
    'long values': (stage, name) => put(stage, name, { value: new Uint8Array(600) }),
    history: (stage) => put(stage, 'a'),
    tombstones(stage, name) {
      put(stage, pad(name, 1_000))
      stage.submit['store/delete']({ key: pad(name, 1_000), condition: 'any', caller })
    },
    leases: ({ submit }) => submit['store/grant']({ id: null, ttlMs: 60_000, caller }),
  },
  locks: {
    sessions: ({ submit }, name) =>
      submit['locks/openSession']({ id: pad(name, 128, '€'), client: 'ann', ttlMs: null, lockDelayMs: 0 }),
    holds: (stage, name) => acquire(stage, name, [name]),
    'holds of many long names': (stage, name) =>
      acquire(
        stage,
        pad(name, 128, '€'),
        [...'abcdefgh'].map((letter) => pad(name + letter, 512, '€')),
      ),
    waits: (stage, name) => acquire(stage, name, ['a']),
    values(stage, name) {
      acquire(stage, 'a', [name])

      stage.submit['locks/setValue']({
        session: 'ann',
        id: 'a',
        lock: name,
        name,
        value: pad('', 1_000, '€'),
      })

      stage.submit['locks/release']({ session: 'ann', id: 'a' })
    },
  },
  jobs: {
    'small jobs': (stage, name) => putJob(stage, name, { every: '1h' }),
    'jobs with many values': (stage, name) => putJob(stage, name, { input: Array(300).fill([]) }),
    'open runs'(stage, name) {
      const job = `job${Number(name) % 10}`
      putJob(stage, job, { overlap: 'queue' })
      stage.submit['jobs/run']({ name: job, by: 'ann', hasShare: true })
    },
    'ended runs': (stage, name) => finishRun(stage, name, ''),
    output: (stage, name) => finishRun(stage, name, pad('', 10_000, '€')),
  },
}

/** Tables that only operators or nodes fill, or that have an entry only while a timer continues work. */
const boundedTables = ['jobs.nodes', 'locks.ended', 'locks.audit']

function openStage(): Stage {
  const stage = new MachineStage(machine)
  stage.setStateBytesMax(stateBytesMax)
  return stage
}

/** Repeats a step until it is rejected, or no longer adds data. Returns the code of the rejection. */
function fill(stage: Stage, step: Step): string | null {
  for (let count = 0, bytes = -1; ; count++) {
    // Growth has stopped if 200 steps added less than 10 kB.
    if (count % 200 === 0 && stage.memory.bytes < bytes + 10_000 && count > 0) return null
    if (count % 200 === 0) bytes = stage.memory.bytes

    try {
      step(stage, `${count}`)
    } catch (error) {
      if (error instanceof Rejection) return error.code
      throw error
    }
  }
}

const filledTables = new Set<string>()

const listTables = ({ state }: Stage) =>
  Object.entries(state).flatMap(([part, fields]) =>
    Object.entries(fields).flatMap(([name, table]) =>
      table instanceof Table ? [{ name: `${part}.${name}`, size: table.size }] : [],
    ),
  )

for (const [part, partSteps] of Object.entries(steps)) {
  for (const [name, step] of Object.entries(partSteps)) {
    test(`${part}: a client's ${name} stop at its default quota, which tracks the real memory use`, () => {
      const stage = openStage()
      const before = stage.memory.bytes

      const code = fill(stage, step)
      ok([null, 'full', 'too-many-bytes', 'not-startable'].includes(code), `${code}`)

      const bytes = stage.memory.bytes - before
      // The largest default quota is the store's, with a quarter of the memory.
      ok(bytes > stateBytesMax / 100 && bytes < 0.26 * stateBytesMax, `${bytes} bytes`)

      for (const { name, size } of listTables(stage)) if (size > 0) filledTables.add(name)
      if (part === 'jobs') return
      const charged = part === 'store' ? stage.state.store.bytes : stage.state.locks.bytes

      // A request for a lock is charged for its wait and its hold, so that the grant cannot fail.
      const excessMax = part === 'store' ? 1.05 : 2
      ok(charged > 0.98 * bytes && charged < excessMax * bytes, `${charged} are charged for ${bytes}`)
    })
  }
}

test('the cases fill each table that a client can fill', () => {
  const others = listTables(openStage()).filter(({ name }) => !filledTables.has(name))
  equal(
    others.map(({ name }) => name),
    boundedTables,
  )
})

test('a quota that an operator set is enforced', () => {
  const stage = openStage()

  stage.submit['store/$settings']({ bytesPerClientMax: stateBytesMax / 2 })

  is(fill(stage, steps.store['long leased keys'] as Step), 'full')
  ok(Math.abs(stage.memory.bytes / stateBytesMax - 1 / 2) < 0.02, `${stage.memory.bytes}`)
})

test('a full store leaves room for locks and jobs, and can be emptied', () => {
  const stage = openStage()
  const root = { name: 'root', hasShare: false }

  is(
    fill(stage, (_, name) => put(stage, pad(name, 1_000), { ttlMs: 60_000, caller: root })),
    'full',
  )

  // Each of the remaining commands throws if it is rejected.
  for (const part of ['locks', 'jobs'] as const) {
    for (const [index, step] of Object.values(steps[part]).entries()) step(stage, `${index}`)
  }

  stage.submit['store/deleteFirst']({ range: { from: '' }, caller: root })
  stage.submit['store/compact']({ revision: stage.state.store.revision })
  stage.advance(5_000)
  put(stage, 'a')
})

test('while the memory is full, a node gets the locks of its runs, and a client gets none', () => {
  const stage = openStage()

  stage.setMemoryFull(true)

  is(acquire(stage, 'a', ['a'], {}, 'node 1').status, 'granted')
  is(acquire(stage, 'a', ['a'], {}, 'node 2').status, 'waiting')
  is(
    fill(stage, (_, name) => acquire(stage, name, [name])),
    'memory-full',
  )
})

test.run()
