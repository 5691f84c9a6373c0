// The current state of any machine, with its timers and effects. Only operators see values, as in the log,
// because the service's own operations may keep some of them from other roles.

import type { MachineShapes } from '@quorate/client'
import { type Machine, type Replica, Table } from '@quorate/core'
import { asJson, listIndexes } from '@quorate/core/internal/tools'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import type { QueryCall } from '../../service/call.ts'
import { strict } from '../../service/schemas.ts'
import type { AdminContext } from '../define.ts'
import { define, readCurrent } from '../define.ts'
import { nothing, partAt, valueLengthMax } from '../log/state-parts.ts'
import { type AnyTable, listEffects, listRows, listTimers } from './lists.ts'
import { effectList, rowList, shapes, stateValue, timerList } from './schemas.ts'

const name = z.string().max(1_024)

const ofService = strict({
  service: name.optional().describe('Part of a combined machine. Default: the whole machine'),
})

const searching = (meaning: string) =>
  ofService.extend({
    search: name.default('').describe(meaning),
    limit: z.int().min(1).max(200).default(100),
  })

/** Reads from the replica of the service that an input names. */
const readService = <T>(
  { service }: z.output<typeof ofService>,
  call: QueryCall<Machine, AdminContext>,
  select: (replica: Replica) => T,
) => readCurrent(call, () => select(findService(call.node.replica, call.context.machine, service)))

export const machineQueries = {
  machine: define.query({
    summary: 'Returns the fields of the state of each service, and the sizes of its tables',
    role: 'reader',
    input: z.void(),
    result: shapes,
    run: (_, call) => readCurrent(call, () => describeMachine(call.node.replica, call.context.machine)),
  }),

  value: define.query({
    summary: 'Returns the state, a field of it, or a row of a table',
    role: 'operator',
    input: ofService
      .extend({
        field: name.optional().describe('Default: the whole state'),
        key: name.optional().describe('Key of a row. Default: the whole field'),
      })
      .prefault({}),
    result: stateValue,
    run: (input, call) =>
      readService(input, call, ({ state }) => {
        const path = [input.field, input.key].filter((each) => each !== undefined)
        const value = partAt(state, path)
        if (value === nothing) {
          throw new RequestError(404, 'not-found', `The state has no '${path.join("' with the key '")}'`)
        }
        return { value: asJson(value, valueLengthMax) }
      }),
  }),

  rows: define.query({
    summary: 'Searches a table by key, or by an index',
    role: 'operator',
    input: searching('Only rows whose key, or key in the index, starts with this text').extend({
      table: name.describe('Name of a field of the state'),
      index: name.optional().describe('Search and sort by this index. A number must match exactly'),
    }),
    result: rowList,
    run: (input, call) =>
      readService(input, call, ({ state }) => listRows(findTable(state, input.table, input.index), input)),
  }),

  timers: define.query({
    summary: 'Lists the timers that wait, the next one first',
    role: 'operator',
    input: searching('Only timers whose key contains this text').prefault({}),
    result: timerList,
    run: (input, call) => readService(input, call, (replica) => listTimers(replica, input)),
  }),

  effects: define.query({
    summary: 'Lists the effects that have not finished, with their attempts and last errors',
    role: 'operator',
    input: searching('Only effects whose key contains this text').prefault({}),
    result: effectList,
    run: (input, call) => readService(input, call, (replica) => listEffects(replica, input)),
  }),
}

const listParts = (machine: Machine): Readonly<Record<string, Machine>> =>
  (machine as { readonly parts?: Readonly<Record<string, Machine>> }).parts ?? {}

/** Like `findRunning`, for a service by its name. @throws {RequestError} `not-found` */
function findService(whole: Replica, machine: Machine, service: string | undefined): Replica {
  const parts = listParts(machine)
  if (service !== undefined && Object.hasOwn(parts, service)) {
    return findRunning(whole.part(service as never), parts[service] as Machine)
  }
  if (service === undefined || service === machine.name) return findRunning(whole, machine)
  throw new RequestError(404, 'not-found', `There is no service '${service}'. See the query 'machine'`)
}

/** Returns the replica object for the version that the group runs. */
export function findRunning(replica: Replica, { version, previous }: Machine): Replica {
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
  if (!(table instanceof Table)) {
    throw new RequestError(404, 'not-found', `The state has no table '${name}'. See the query 'machine'`)
  }
  if (index !== undefined && !listIndexes(table).includes(index)) {
    throw new RequestError(
      404,
      'not-found',
      `The table '${name}' has no index '${index}'. See the query 'machine'`,
    )
  }
  return table as AnyTable
}
