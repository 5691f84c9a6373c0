// Result schemas for the queries that inspect a machine's state, timers and effects. Their titles and
// descriptions appear in the OpenAPI document and in the client's generated types.

import { z } from 'zod'

const truncatedJson = z
  .unknown()
  .describe('JSON as in the log: a Date is `{ $date }`, for example, and long values are shortened')

/** Returns a search result's schema, which is incomplete if the search reached a bound (see lists.ts). */
function searchResult<Item extends z.ZodType>(item: Item) {
  return z.object({
    items: z.array(item).readonly(),
    isCut: z.boolean().describe('True if the search stopped early, so more items may match'),
  })
}

const field = z
  .object({
    name: z.string(),
    rows: z.int().nullable().describe('Number of rows; `null` unless the field is a table'),
    indexes: z.array(z.string()).readonly().describe("Names of the table's indexes"),
  })
  .meta({ title: 'MachineField', description: "A property at the top level of a machine's state" })

const shape = z
  .object({
    service: z.string(),
    version: z
      .int()
      .describe('Version that the group runs; 0 if it is unknown, or the group does not have this part yet'),
    fields: z.array(field).readonly(),
  })
  .meta({
    title: 'MachineShape',
    description: 'The shape of a machine, or of one part of a combined machine',
  })

export const machineShapes = z
  .object({
    isCombined: z
      .boolean()
      .describe(
        'Whether the services are parts of a combined machine. A path in `logState` then starts with the service',
      ),
    services: z.array(shape).readonly(),
  })
  .meta({ title: 'MachineShapes', description: 'The fields of the state of each service' })

export const stateValue = z.object({ value: truncatedJson })

const row = z
  .object({ key: z.string(), value: truncatedJson })
  .meta({ title: 'TableRow', description: 'An entry of a table' })

export const rowList = searchResult(row).meta({
  title: 'RowList',
  description: 'The first rows that match a search',
})

const timer = z
  .object({
    key: z.string(),
    name: z.string().describe('Name of the function that the timer calls'),
    input: truncatedJson,
    dueMs: z
      .number()
      .nullable()
      .describe('Milliseconds since 1970; `null` while the next time of a cron expression is not known'),
    cron: z.string().nullable().describe('Cron expression of a repeating timer; `null` if it fires once'),
  })
  .meta({ title: 'TimerInfo', description: 'A pending timer' })

export const timerList = searchResult(timer)

const effect = z
  .object({
    key: z.string(),
    name: z.string(),
    input: truncatedJson,
    labels: z.array(z.string()).readonly().describe('Labels that a node needs to perform the effect'),
    attempt: z.int().describe('Number of the current or last attempt; 0 before the first'),
    node: z.int().nullable().describe('Node that performs it; `null` while it waits'),
    startedMs: z
      .number()
      .nullable()
      .describe('Milliseconds since 1970; `null` if it started before protocol version 3'),
    dueMs: z
      .number()
      .nullable()
      .describe(
        'Earliest time of the next attempt, in milliseconds since 1970; `null` while a node performs it',
      ),
    lastError: z
      .string()
      .nullable()
      .describe('Reason for the most recent failed attempt; `null` if there was none'),
  })
  .meta({ title: 'EffectInfo', description: 'An effect that has started but not finished' })

export const effectList = searchResult(effect)
