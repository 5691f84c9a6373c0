// GET /machine: the current state of any machine, with its timers and effects. Only operators see values, as in /log,
// because the service's own routes may keep some of them from other roles.

import type { MachineShapes } from '@quorate/client'
import { type Machine, type Replica, Table } from '@quorate/core'
import { asJson, listIndexes } from '@quorate/core/tools'
import { z } from 'zod'
import { allow } from '../../access/rules.ts'
import { RequestError } from '../../adapters/http/failures.ts'
import { failures, type Routes, stale } from '../../adapters/http/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { nothing, partAt, valueLengthMax } from '../log/state-parts.ts'
import { type AnyTable, listEffects, listRows, listTimers } from './lists.ts'
import { effectList, rowList, shapes, stateValue, timerList } from './schemas.ts'

const name = z.string().max(1_024)

const ofService = stale.extend({
  service: name.optional().describe('Part of a combined machine. Default: the whole machine'),
})

const searching = (meaning: string) =>
  ofService.extend({
    search: name.default('').describe(meaning),
    limit: z.coerce.number().int().min(1).max(200).default(100),
  })

/** @param machine the newest version that this build has */
export function machineRoutes(app: Routes, node: ServiceNode, machine: Machine): void {
  const look = async <T>(query: z.output<typeof ofService>, select: (replica: Replica) => T): Promise<T> => {
    const respond = (): T => select(findService(node.replica, machine, query.service))
    // `node.read` would fail while the group runs an older version of the machine.
    return query.stale ? respond() : node.after(node.barrier(), respond)
  }

  app.get(
    '/machine',
    {
      schema: {
        summary: 'Returns the fields of the state of each service, and the sizes of its tables',
        querystring: stale,
        response: { 200: shapes, ...failures },
      },
      ...allow('reader', 'unrestricted'),
    },
    ({ query }) => look(query, () => describeMachine(node.replica, machine)),
  )

  app.get(
    '/machine/value',
    {
      schema: {
        summary: 'Returns the state, a field of it, or a row of a table',
        querystring: ofService.extend({
          field: name.optional().describe('Default: the whole state'),
          key: name.optional().describe('Key of a row. Default: the whole field'),
        }),
        response: { 200: stateValue, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ query }) =>
      look(query, ({ state }) => {
        const path = [query.field, query.key].filter((each) => each !== undefined)
        const value = partAt(state, path)
        if (value === nothing)
          throw new RequestError(404, 'not-found', `The state has no '${path.join("' with the key '")}'`)
        return { value: asJson(value, valueLengthMax) }
      }),
  )

  app.get(
    '/machine/rows',
    {
      schema: {
        summary: 'Searches a table by key, or by an index',
        querystring: searching('Only rows whose key, or key in the index, starts with this text').extend({
          table: name.describe('Name of a field of the state'),
          index: name.optional().describe('Search and sort by this index. A number must match exactly'),
        }),
        response: { 200: rowList, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ query }) => look(query, ({ state }) => listRows(findTable(state, query.table, query.index), query)),
  )

  app.get(
    '/machine/timers',
    {
      schema: {
        summary: 'Lists the timers that wait, the next one first',
        querystring: searching('Only timers whose key contains this text'),
        response: { 200: timerList, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ query }) => look(query, (replica) => listTimers(replica, query)),
  )

  app.get(
    '/machine/effects',
    {
      schema: {
        summary: 'Lists the effects that have not finished, with their attempts and last errors',
        querystring: searching('Only effects whose key contains this text'),
        response: { 200: effectList, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ query }) => look(query, (replica) => listEffects(replica, query)),
  )
}

const listParts = (machine: Machine): Readonly<Record<string, Machine>> =>
  (machine as { readonly parts?: Readonly<Record<string, Machine>> }).parts ?? {}

/** Returns the replica object for the version that the group runs. @throws {RequestError} `not-found` */
function findService(whole: Replica, machine: Machine, service: string | undefined): Replica {
  const parts = listParts(machine)
  if (service !== undefined && Object.hasOwn(parts, service))
    return findRunning(whole.part(service as never), parts[service] as Machine)
  if (service === undefined || service === machine.name) return findRunning(whole, machine)
  throw new RequestError(404, 'not-found', `There is no service '${service}'. See GET /machine`)
}

function findRunning(replica: Replica, { version, previous }: Machine): Replica {
  const isOlder = previous !== undefined && replica.version !== 0 && replica.version < version
  return isOlder ? findRunning(replica.previous as Replica, previous) : replica
}

function describeMachine(whole: Replica, machine: Machine): MachineShapes {
  const parts = Object.keys(listParts(machine))
  const isCombined = parts.length > 0
  const services = (isCombined ? parts : [machine.name]).map((service) => {
    const { state, version } = findService(whole, machine, service)
    const isRecord = typeof state === 'object' && state !== null && !Array.isArray(state)
    const fields = Object.entries(isRecord ? state : {})
      .slice(0, fieldsMax)
      .map(([name, value]) =>
        value instanceof Table
          ? { name, rows: value.size, indexes: listIndexes(value) }
          : { name, rows: null, indexes: [] },
      )
    return { service, version, fields }
  })
  return { isCombined, services }
}

/** A machine may use its whole state as a dictionary. */
const fieldsMax = 200

/** @throws {RequestError} `not-found` */
function findTable(state: unknown, name: string, index: string | undefined): AnyTable {
  const table = partAt(state, [name])
  if (!(table instanceof Table))
    throw new RequestError(404, 'not-found', `The state has no table '${name}'. See GET /machine`)
  if (index !== undefined && !listIndexes(table).includes(index))
    throw new RequestError(404, 'not-found', `The table '${name}' has no index '${index}'. See GET /machine`)
  return table as AnyTable
}
