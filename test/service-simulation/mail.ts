// The mail service exists to test logins. Each organisation has one mailbox, and users may only read the
// letters of their own organisation. Tests edit the `Directory` to ban users or change their organisation.

import { type Caller, defineMachine, Table } from '@quorate/core'
import { defineService, operationsOf, query, type User } from '@quorate/server'
import { z } from 'zod'

const defaultTokenTtlMs = 3_600_000

/** CPU time that one call of the `costly` query consumes. */
export const costlyQueryMs = 200

/** Creates a stand-in for an opaque session token, which only the directory can interpret. */
export function createToken(name: string, ttlMs = defaultTokenTtlMs): string {
  return `mail.${name}.${Date.now() + ttlMs}`
}

/** An external identity provider, which all nodes consult. */
export class Directory {
  /** Each user's organisation, or `null` if the user is banned. It defaults to the user's name. */
  readonly orgs = new Map<string, string | null>()

  /** Set this to simulate an outage. */
  state: 'up' | 'failing' | 'hanging' = 'up'

  /** Number of times that a node has asked about a mail token. */
  requests = 0

  readonly authenticate = async (token: string): Promise<User | null> => {
    const [issuer, name = '', expiry] = token.split('.')
    if (issuer !== 'mail') return null

    this.requests += 1
    if (this.state === 'failing') throw new Error('The directory is down')
    if (this.state === 'hanging') return new Promise(() => {})

    const org = this.orgs.get(name)
    const expiresAtMs = Number(expiry)
    if (org === null || Date.now() >= expiresAtMs) return null

    return { name, claims: { org: org ?? name }, expiresAtMs }
  }
}

const machine = defineMachine({
  name: 'mail',
  version: 1,
  /** A letter's key is `ORG/ID`. Its row lists the sender once for every time it was sent. */
  initial: () => ({ letters: new Table<readonly string[]>() }),
  inputs: { send: z.string() },
  reducers: {
    send({ letters }, key, { caller }) {
      const senders = letters.get(key) ?? []
      letters.set(key, [...senders, `${caller?.name}`])
    },
  },
})

function mailboxPrefix({ claims }: Caller): string {
  return `${claims?.org}/`
}

const keys = operationsOf<typeof machine>().query({
  summary: "Lists the caller's letters, and waits until there are this many",
  role: 'client',
  input: z.int(),
  result: z.object({ items: z.array(z.string()), cursor: z.string().nullable() }),
  waits: true,
  run: (count, call) =>
    call.until(
      ({ letters }) => ({
        items: [...letters.prefix(mailboxPrefix(call.caller))].map(([key]) => key),
        cursor: null,
      }),
      ({ items }) => items.length >= count,
    ),
})

/** Blocks the node, which the simulation counts as CPU time. */
function consumeCpu() {
  const neverNotified = new Int32Array(new SharedArrayBuffer(4))
  return Atomics.wait(neverNotified, 0, 0, costlyQueryMs)
}

export function createMail({ authenticate }: Directory) {
  return defineService({
    machine,
    authenticate,
    commands: { send: 'client' },
    queries: { keys, costly: query(z.void(), consumeCpu, { role: 'reader' }) },
    watches: {
      letters: ({ letters }, _input, caller) => letters.prefix(mailboxPrefix(caller)),
      me: (_state, _input, caller) => caller.name,
    },
  })
}
