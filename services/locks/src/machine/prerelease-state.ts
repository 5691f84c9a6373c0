// Converts the state of the prerelease, the last format before 0.1.0, in which one table `clients` took the
// place of `sessionsByClient` and `bytesByClient`. Digests depend on the order of the fields, so the tables
// are replaced in their position.

import { type Machine, QuorateError, Table } from '@quorate/core'
import { registerPrereleaseShape } from '@quorate/core/internal'
import { addToCounter, type LockState } from './state.ts'

type Clients = Table<{ readonly sessions: number; readonly bytes: number }>

type PrereleaseState = Omit<LockState, 'sessionsByClient' | 'bytesByClient'> & { readonly clients: Clients }

/** Lets the lock service's machine open the data of the prerelease. */
export function acceptPrerelease(machine: Machine): void {
  registerPrereleaseShape(machine, { fromPrerelease, toPrerelease })
}

function fromPrerelease(state: LockState | PrereleaseState): object {
  if (!('clients' in state)) return state
  checkSessions(state)

  const sessionsByClient = new Table<number>()
  const bytesByClient = new Table<number>()
  for (const [name, { sessions, bytes }] of state.clients) {
    addToCounter(sessionsByClient, name, sessions)
    addToCounter(bytesByClient, name, bytes)
  }
  return replaceField(state, 'clients', { sessionsByClient, bytesByClient })
}

/** Even earlier builds had the same tables, but their sessions and requests lacked fields that we need. */
function checkSessions({ sessions, ended }: PrereleaseState): void {
  for (const [id, session] of [...sessions, ...ended]) {
    if (!('losses' in session)) {
      throw new QuorateError('Malformed', `The lock session '${id}' has an older shape`)
    }
  }
}

function toPrerelease({ sessionsByClient, ...state }: LockState): object {
  // Each session is charged to its client, so `bytesByClient` lists all clients.
  const clients: Clients = new Table()
  for (const [name, bytes] of state.bytesByClient) {
    clients.set(name, { sessions: sessionsByClient.get(name) ?? 0, bytes })
  }
  return replaceField(state, 'bytesByClient', { clients })
}

function replaceField(state: object, name: string, fields: object): object {
  const entries = Object.entries(state).flatMap((entry) =>
    entry[0] === name ? Object.entries(fields) : [entry],
  )
  return Object.fromEntries(entries)
}
