// Fixtures for checking that the dispatcher gives the same guarantees however an operation is defined,
// deployed and called.
//
// The bank service defines its main operations twice: in shorthand (`pay`), and in the long form with an
// explicit handler (`payLong`). `deployments` lists the ways to run the service, and `adapters` the ways to
// call it.

import { randomUUID } from 'node:crypto'
import { text } from 'node:stream/consumers'
import { declareEvents, defineMachine, Rejection, Table } from '@quorate/core'
import { RawSocket, toOptions } from '@quorate/test-support/raw-socket'
import { pino } from 'pino'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import {
  addGauges,
  combineServices,
  DevGroup,
  defineService,
  operationsOf,
  query,
  type Service,
  type ServiceNode,
} from '../index.ts'

/** Lets tests observe what happens inside the service. */
export const seen = {
  /** Number of times that a payment was parsed. */
  parses: 0,

  /** The tokens that `authenticate` received. */
  tokens: new Set<string>(),

  /** Submits the payment of the last `giveUp` call, after that call has already failed. */
  payLate: async (): Promise<unknown> => null,
}

/** A payment of this amount triggers a bug in the reducer. */
const unluckyCents = 1_300

/** Parsing is deliberately not repeatable: it generates an id, and converts euros to cents. */
const payment = z.object({
  account: z.string(),
  id: z.string().default(randomUUID),
  amount: z.number().transform((euros) => {
    seen.parses += 1
    return euros * 100
  }),
})

const settings = z.object({ fee: z.int().default(0) })

const machine = defineMachine({
  name: 'bank',
  version: 1,
  settings,
  initial: () => ({
    accounts: new Table<{ cents: number; pin: number }>(),
    tasks: [] as string[],
  }),
  events: declareEvents<string>(),
  rejections: ['overdrawn', 'empty'],
  inputs: { pay: payment, claim: z.void(), post: z.string() },
  reducers: {
    pay({ accounts }, { account, amount }, ctx) {
      const cents = (accounts.get(account)?.cents ?? 0) + amount
      if (cents < 0) throw ctx.rejection('overdrawn')
      if (amount === unluckyCents) throw new Error('A bug')

      accounts.set(account, { cents, pin: 1234 })
      ctx.emit(account)
      return { cents, pin: 1234 }
    },
    post({ tasks }, task) {
      tasks.push(task)
    },
    claim({ tasks }, _, ctx) {
      if (tasks.length === 0) throw ctx.rejection('empty')
      return tasks.shift() as string
    },
  },
})

const define = operationsOf<typeof machine, number>()

/** Omits the account's `pin`, which therefore must never reach a client. */
const balance = z.object({ cents: z.int() })

/** Tells the dispatcher which name to check against the prefixes of the caller's token. */
const accountNames = ({ account }: { readonly account: string }) => ({ accounts: account })

const payOptions = { role: 'client', names: accountNames, audit: ['account'], result: balance } as const

const retryUntilPosted = {
  on: 'empty',
  when: ({ tasks }: { readonly tasks: readonly string[] }) => tasks.length > 0,
} as const

const accountInput = z.object({ account: z.string() })

/** The service version of each `setup` call, on any node, that has not been cleaned up yet. */
export const setUp: number[] = []

/** Returns hooks that reveal which version of the service is active, by its tokens, metric and context. */
const versionHooks = (version: number) => ({
  authenticate(token: string) {
    seen.tokens.add(token)
    return token === `user-${version}` ? { name: 'eve' } : null
  },
  setup(node: Pick<ServiceNode<typeof machine>, 'defer' | 'metrics'>) {
    setUp.push(version)
    node.defer(() => setUp.splice(setUp.indexOf(version), 1))
    addGauges(node.metrics, 'bank_', { version: ['Version', () => version] })
    return version
  },
})

export const bank = defineService({
  machine,
  namespace: 'bank',
  prefixKinds: ['accounts'],
  ...versionHooks(1),
  commands: {
    post: 'client',
    pay: payOptions,
    payLong: define.command({
      ...payOptions,
      input: payment,
      run: (input, call) => call.submit.pay({ ...input }),
    }),
    claim: { role: 'client', retry: retryUntilPosted },
    claimLong: define.command({
      role: 'client',
      retry: retryUntilPosted,
      input: z.void(),
      result: z.string(),
      run: (_, call) => call.submit.claim(),
    }),
    giveUp: define.command({
      role: 'client',
      input: payment,
      result: z.void(),
      run(input, call) {
        seen.payLate = async () => call.submit.pay(input)
        throw new Rejection('too-slow', 'A part of the operation still runs')
      },
    }),
    payEach: define.command({
      role: 'client',
      input: z.array(payment),
      result: z.array(z.int()),
      async run(payments, call) {
        const cents: number[] = []
        for (const input of payments) cents.push((await call.submit.pay(input)).cents)
        return cents
      },
    }),
  },
  queries: {
    balance: query(accountInput, ({ accounts }, { account }) => accounts.get(account), {
      role: 'reader',
      names: accountNames,
      result: balance.optional(),
    }),
    balanceLong: define.query({
      role: 'reader',
      names: accountNames,
      input: accountInput,
      result: balance.optional(),
      run: ({ account }, call) => call.read(({ accounts }) => accounts.get(account)),
    }),
    context: define.query({
      role: 'reader',
      input: z.void(),
      result: z.int(),
      run: (_, call) => call.context,
    }),
    isEmptied: define.query({
      role: 'reader',
      waits: true,
      input: z.void(),
      result: z.boolean(),
      run: (_, call) => call.until(({ accounts }) => accounts.size === 0, Boolean),
    }),
  },
  watches: {
    accounts: query(z.void(), ({ accounts }) => accounts, { role: 'client', result: balance }),
    accountsLong: define.watch({
      role: 'client',
      input: z.void(),
      result: balance,
      open: (_, call) => call.follow(({ accounts }) => accounts),
    }),
    paid: define.watch({
      role: 'reader',
      input: z.void(),
      result: z.string(),
      open: (_, call) => (state, since) => {
        const accounts = state.accounts.range()
        return since === null
          ? [`version ${call.context}`]
          : Array.from(since.changes(accounts), ({ key }) => key)
      },
    }),
  },
  events: 'reader',
})

const nextMachine = defineMachine({
  ...machine.definition,
  version: 2,
  previous: machine,
  migrate: (old) => ({ ...old, tasks: [...old.tasks] }),
})

const nextBank = defineService({
  ...bank.definition,
  machine: nextMachine,
  previous: bank,
  ...versionHooks(2),
})

/** A neighbour of the bank in the combined service. It authenticates no users. */
const vault = defineService({
  machine,
  commands: { pay: 'client' },
  queries: { size: query(z.void(), () => 0, { role: 'reader' }) },
  watches: { size: query(z.void(), () => 0, { role: 'reader' }) },
  events: 'reader',
})

/** Another neighbour, whose user has the same name as the bank's user but a different token. */
const desk = defineService({
  ...vault.definition,
  machine,
  authenticate: (token) => (token === 'clerk' ? { name: 'eve' } : null),
})

export const combined = combineServices({ name: 'all', version: 1, parts: { bank, vault, desk } })
const nextCombined = combineServices({
  name: 'all',
  version: 2,
  previous: combined,
  parts: { ...combined.parts, bank: nextBank },
})

/** The version that a group starts with, and the version that node 1 is upgraded to. */
export const deployments: Readonly<Record<string, readonly [first: Service, next?: Service]>> = {
  alone: [bank],
  combined: [combined],
  'alone, during an upgrade': [bank, nextBank],
  'combined, during an upgrade': [combined, nextCombined],
}

interface AuditRecord {
  readonly url: string
  readonly status?: number
  readonly body?: object
}

/** Returns a logger that appends its audit records to `records`, and discards everything else. */
function createAuditLogger(records: AuditRecord[]) {
  const write = (line: string): void => {
    const { audit } = JSON.parse(line)
    if (audit) records.push(...[audit].flat())
  }
  return pino({}, { write })
}

/**
 * Starts a group that runs `first`, and upgrades node 1 to `next` if there is one. Each role gets a token
 * with the role's name, and the token `tenant` is restricted to the accounts under `own/`.
 */
export async function deploy(first: Service, next?: Service) {
  const audit: AuditRecord[] = []
  const group = await DevGroup.open(first, {
    log: createAuditLogger(audit),
    limits: patientLimits,
    insecure: false,
    callMemoryBytesMax: 128 * 1024 * 1024,
  })

  for (const role of ['reader', 'client', 'operator'] as const) {
    await group.createToken(role, { role, token: role })
  }
  await group.createToken('tenant', { role: 'client', token: 'tenant', prefixes: { accounts: ['own/'] } })

  const upgrade = async (nodeid: number): Promise<void> => {
    await group.crash(nodeid)
    await group.restart(nodeid, next)
    await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
  }

  if (next !== undefined) await upgrade(1)
  return { group, audit, upgrade }
}

export interface RawCall {
  readonly url: string
  readonly path: string
  readonly token: string
  readonly input?: unknown
  readonly headers?: object
}

export const post = (
  { url, path, token, input, headers }: RawCall,
  signal: AbortSignal | null = null,
): Promise<Response> =>
  fetch(url + path, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers },
    body: JSON.stringify(input) ?? '',
    signal,
  })

/** Returns the result in a response body, or a string with its error's code and outcome. */
function summarize(json: string): unknown {
  const { result, error } = JSON.parse(json)
  return error === undefined ? result : `${error.code} ${error.outcome ?? ''}`.trim()
}

/** Each adapter sends a command or query once, without retries. */
export const adapters = {
  async http(call: RawCall) {
    const response = await post(call)
    return summarize(await response.text())
  },
  async webSocket(call: RawCall) {
    const { body } = await openers.webSocket(call)
    return summarize(await text(body))
  },
}

/** Each opener resolves as soon as the response starts, so that its body can be streamed. */
export const openers = {
  async http(call: RawCall) {
    const { status, body } = await post(call)

    // Lock the body now. `fetch` cancels an unlocked one when its response is garbage-collected.
    return { status, body: (body as ReadableStream<Uint8Array>).values() }
  },
  async webSocket({ url, path, token, input, headers }: RawCall) {
    const socket = await RawSocket.open(url)
    const response = await socket.begin(path, {
      token,
      body: JSON.stringify(input),
      options: toOptions({ ...headers }),
    })

    response.body.once('close', () => socket.webSocket.close())
    return response
  },
}
