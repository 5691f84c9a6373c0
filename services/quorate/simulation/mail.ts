// A service whose users log in and out, move to other organisations, and get banned. Each organisation has
// one mailbox.

import { type Caller, defineMachine, Table } from '@quorate/core'
import { defineService, operationsOf, type User } from '@quorate/server'
import { z } from 'zod'

/** Stands for the token of a session, which only the directory can interpret. */
export const createToken = (name: string, ttlMs = 3_600_000): string => `mail.${name}.${Date.now() + ttlMs}`

/** The login service, which all nodes ask. */
export class Directory {
  /** The organisation of each user, or `null` after a ban. Default: the user's name. */
  readonly orgs = new Map<string, string | null>()
  state: 'up' | 'failing' | 'hanging' = 'up'
  /** Number of tokens that the nodes have asked about. */
  requests = 0

  readonly authenticate = async (token: string): Promise<User | null> => {
    const [issuer, name = '', expiry] = token.split('.')
    if (issuer !== 'mail') return null
    this.requests += 1
    if (this.state === 'failing') throw new Error('The directory is down')
    if (this.state === 'hanging') return new Promise(() => {})
    const org = this.orgs.get(name)
    const expiresAtMs = Number(expiry)
    return org === null || Date.now() >= expiresAtMs
      ? null
      : { name, claims: { org: org ?? name }, expiresAtMs }
  }
}

const machine = defineMachine({
  name: 'mail',
  version: 1,
  /** A letter's key is `ORG/ID`. Its row has the caller of each command that has sent it. */
  initial: () => ({ letters: new Table<readonly string[]>() }),
  inputs: { send: z.string() },
  reducers: {
    send: ({ letters }, key, { caller }) =>
      void letters.set(key, [...(letters.get(key) ?? []), `${caller?.name}`]),
  },
})

const prefixOf = ({ claims }: Caller): string => `${claims?.org}/`

const keys = operationsOf<typeof machine>().query({
  summary: "Lists the caller's letters, and waits until there are this many",
  role: 'client',
  input: z.int(),
  result: z.object({ items: z.array(z.string()), cursor: z.string().nullable() }),
  waits: true,
  run: (count, call) =>
    call.until(
      ({ letters }) => ({
        items: [...letters.prefix(prefixOf(call.caller))].map(([key]) => key),
        cursor: null,
      }),
      ({ items }) => items.length >= count,
    ),
})

export const createMail = ({ authenticate }: Directory) =>
  defineService({
    machine,
    authenticate,
    commands: { send: 'client' },
    queries: { keys, costly: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200) },
    watches: {
      letters: ({ letters }, _, caller) => letters.prefix(prefixOf(caller)),
      me: (_state, _, caller) => caller.name,
    },
  })
