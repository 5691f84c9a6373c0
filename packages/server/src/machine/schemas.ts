// The answers of /machine.

import type { EffectInfo, MachineList, MachineShapes, TableRow, TimerInfo } from '@quorate/client'
import { z } from 'zod'
import type { Describes } from '../http/schemas.ts'

const shortened = z.unknown().describe('Long values are shortened')

const list = <Item extends z.ZodType>(item: Item) =>
  z.object({
    items: z.array(item),
    isCut: z.boolean().describe('True if the node has stopped early, so that further items may match'),
  })

const field = z.object({
  name: z.string(),
  rows: z.int().nullable().describe('Number of rows; null unless the field is a table'),
  indexes: z.array(z.string()),
})

const shape = z.object({
  service: z.string(),
  version: z.int().describe('Version that the group runs; 0 if it is unknown'),
  fields: z.array(field).describe('The properties at the top level of the state'),
})

export const shapes = z.object({
  isCombined: z.boolean().describe('Whether the services are parts of a combined machine'),
  services: z.array(shape),
})

export const stateValue = z.object({ value: shortened })

export const rowList = list(z.object({ key: z.string(), value: shortened }))

export const timerList = list(
  z.object({
    key: z.string(),
    name: z.string().describe('Name of the function that the timer calls'),
    input: shortened,
    dueMs: z.number().nullable().describe('Milliseconds since 1970; null while the time is not known'),
    cron: z.string().nullable().describe('Expression by which it repeats; null if it fires once'),
  }),
)

export const effectList = list(
  z.object({
    key: z.string(),
    name: z.string(),
    input: shortened,
    labels: z.array(z.string()).describe('Labels that a node needs to perform the effect'),
    attempt: z.int().describe('Number of the present or last attempt; 0 before the first'),
    node: z.int().nullable().describe('Node that performs it; null while it waits'),
    dueMs: z
      .number()
      .nullable()
      .describe(
        'Earliest time of the next attempt, in milliseconds since 1970; null while a node performs it',
      ),
    lastError: z.string().nullable().describe('Why the last unsuccessful attempt has ended'),
  }),
)

true satisfies Describes<typeof shapes, MachineShapes>
true satisfies Describes<typeof rowList, MachineList<TableRow>>
true satisfies Describes<typeof timerList, MachineList<TimerInfo>>
true satisfies Describes<typeof effectList, MachineList<EffectInfo>>
