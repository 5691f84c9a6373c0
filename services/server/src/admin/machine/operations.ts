// Queries that inspect the current state, timers and effects of any machine. A combined machine has one part
// for each service, which these queries select by name.
//
// Readers may see the shape of the state. As in the log, only operators may see its values, because a
// service's own operations may hide some of them from other roles.

import type { MachineField, MachineShapes } from '@quorate/client'
import { type Machine, type Replica, Table } from '@quorate/core'
import { asJson, listIndexes } from '@quorate/core/internal/tools'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import type { QueryCall } from '../../service/call.ts'
import { strict } from '../../service/schemas.ts'
import type { AdminContext } from '../define.ts'
import { define, readCurrent } from '../define.ts'
import { findPart, missingPart, valueLengthMax } from '../log/state-parts.ts'
import { type AnyTable, listEffects, listRows, listTimers } from './lists.ts'
import { effectList, machineShapes, rowList, stateValue, timerList } from './schemas.ts'

/** Maximum number of fields listed per service, because a machine may use its whole state as a dictionary. */
const fieldsMax = 200

const nameSchema = z.string().max(1_024)

const serviceInput = strict({
  service: nameSchema.optional().describe('Part of a combined machine. Default: the whole machine'),
})

function searchInput(searchDescription: string) {
  return serviceInput.extend({
    search: nameSchema.default('').describe(searchDescription),
    limit: z.int().min(1).max(200).default(100),
  })
}

export const machineQueries = {
  machine: define.query({
    summary: 'Returns the fields of the state of each service, and the sizes of its tables',
    role: 'reader',
    input: z.void(),
    result: machineShapes,
    run: (_, call) => readCurrent(call, () => describeMachine(call.node.replica, call.context.machine)),
  }),

  value: define.query({
    summary: 'Returns the state, a field of it, or a row of a table',
    role: 'operator',
    input: serviceInput
      .extend({
        field: nameSchema.optional().describe('Default: the whole state'),
        key: nameSchema.optional().describe('Key of a row. Default: the whole field'),
      })
      .prefault({}),
    result: stateValue,
    run: (input, call) =>
      readService(input, call, ({ state }) => {
        const path = [input.field, input.key].filter((name) => name !== undefined)
        const value = findPart(state, path)
        if (value === missingPart) {
          throw new RequestError(404, 'not-found', `The state has no '${path.join("' with the key '")}'`)
        }

        return { value: asJson(value, valueLengthMax) }
      }),
  }),

  rows: define.query({
    summary: 'Searches a table by key, or by an index',
    role: 'operator',
    input: searchInput('Only rows whose key, or key in the index, starts with this text').extend({
      table: nameSchema.describe('Name of a field of the state'),
      index: nameSchema.optional().describe('Search and sort by this index. A number must match exactly'),
    }),
    result: rowList,
    run: (input, call) =>
      readService(input, call, ({ state }) => listRows(requireTable(state, input.table, input.index), input)),
  }),

  timers: define.query({
    summary: 'Lists the pending timers, soonest first',
    role: 'operator',
    input: searchInput('Only timers whose key contains this text, ignoring case').prefault({}),
    result: timerList,
    run: (input, call) => readService(input, call, (replica) => listTimers(replica, input)),
  }),

  effects: define.query({
    summary: 'Lists the effects that have not finished, with their attempts and last errors',
    role: 'operator',
    input: searchInput('Only effects whose key contains this text, ignoring case').prefault({}),
    result: effectList,
    run: (input, call) => readService(input, call, (replica) => listEffects(replica, input)),
  }),
}

/** Runs `read` on the replica of the requested service, with the consistency that the client asked for. */
function readService<T>(
  { service }: z.output<typeof serviceInput>,
  call: QueryCall<Machine, AdminContext>,
  read: (replica: Replica) => T,
): T | Promise<T> {
  return readCurrent(call, () => read(requireService(call.node.replica, call.context.machine, service)))
}

/** Returns a combined machine's parts by name. Any other machine has none. */
function partsOf(machine: Machine): Readonly<Record<string, Machine>> {
  return (machine as { readonly parts?: Readonly<Record<string, Machine>> }).parts ?? {}
}

/**
 * Returns the replica for the running version of a service, or of the whole machine if no service is named.
 *
 * @throws {RequestError} `not-found` if there is no such service
 */
function requireService(replica: Replica, machine: Machine, service: string | undefined): Replica {
  if (service === undefined) return findRunningReplica(replica, machine)

  const parts = partsOf(machine)
  if (Object.hasOwn(parts, service)) {
    return findRunningReplica(replica.part(service as never), parts[service] as Machine)
  }
  if (service === machine.name) return findRunningReplica(replica, machine)

  throw new RequestError(404, 'not-found', `There is no service '${service}'. See the query 'machine'`)
}

/** Returns the replica object for the version that the group runs, which lags the build during an upgrade. */
export function findRunningReplica(replica: Replica, { version, previous }: Machine): Replica {
  if (previous === undefined) return replica

  // Version 0 means that the group's version is not known yet.
  const runsOlderVersion = replica.version !== 0 && replica.version < version
  return runsOlderVersion ? findRunningReplica(replica.previous as Replica, previous) : replica
}

function describeMachine(replica: Replica, machine: Machine): MachineShapes {
  const partNames = Object.keys(partsOf(machine))
  const isCombined = partNames.length > 0
  const serviceNames = isCombined ? partNames : [machine.name]

  const services = serviceNames.map((service) => {
    const { state, version } = requireService(replica, machine, service)
    return { service, version, fields: describeFields(state) }
  })
  return { isCombined, services }
}

function describeFields(state: unknown): MachineField[] {
  if (typeof state !== 'object' || state === null || Array.isArray(state)) return []

  const fields = Object.entries(state).slice(0, fieldsMax)
  return fields.map(([name, value]) => {
    if (value instanceof Table) return { name, rows: value.size, indexes: listIndexes(value) }
    return { name, rows: null, indexes: [] }
  })
}

/** @throws {RequestError} `not-found` if the table does not exist, or lacks the requested index */
function requireTable(state: unknown, name: string, index: string | undefined): AnyTable {
  const table = findPart(state, [name])
  if (!(table instanceof Table)) {
    throw new RequestError(404, 'not-found', `The state has no table '${name}'. See the query 'machine'`)
  }

  if (index !== undefined && !listIndexes(table).includes(index)) {
    const message = `The table '${name}' has no index '${index}'. See the query 'machine'`
    throw new RequestError(404, 'not-found', message)
  }

  return table as AnyTable
}
