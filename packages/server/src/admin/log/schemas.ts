// The results of the operations on the log.

import { z } from 'zod'

const index = z.int().min(0)

const logRecord = z
  .object({
    index: index.describe('Index of the log entry'),
    place: z.int().describe('Position within the entry, starting with 0'),
    timeMs: z.number().describe('Time of day in the group, in milliseconds since 1970'),
    kind: z.enum(['command', 'timer', 'effect', 'membership', 'upgrade']),
    node: z
      .int()
      .nullable()
      .describe('Node at which the command was submitted; `null` for records of other kinds'),
    service: z.string().nullable().describe('Part of the machine; `null` if the record concerns all of it'),
    name: z.string(),
    input: z.unknown().describe('Long values are shortened'),
    outcome: z.enum(['done', 'rejected', 'failed']),
    detail: z
      .unknown()
      .describe('The result, or `{ code, message, data }` of a rejection, or `{ message }` of an error'),
  })
  .meta({ title: 'LogRecord', description: 'One thing that a log entry did' })

const kind = z.enum(['object', 'table', 'list', 'value', 'none'])
const size = z.int().nullable()

export const statePart = z
  .object({
    index: index.describe('Index of the entry after which the state was like this'),
    kind: kind.describe('`none` if the state has no such part'),
    size: size.describe('Number of parts inside this part; `null` for a value'),
    value: z.unknown().optional(),
    entries: z
      .array(z.object({ key: z.string(), kind, size, preview: z.string() }))
      .readonly()
      .optional(),
    after: z
      .string()
      .nullable()
      .describe('For the next parts, send this as `after`; `null` if there are none'),
  })
  .meta({ title: 'StatePart', description: 'A part of the replicated state, as it was after one entry' })

export const logPage = z
  .object({
    first: index.describe('Oldest entry that this node still has'),
    last: index.describe('Last applied entry'),
    before: index.nullable().describe('For older records, send this as `before`; `null` if there are none'),
    records: z
      .array(logRecord)
      .readonly()
      .describe('The newest first. An entry is never split, so there may be a few more records than `limit`'),
  })
  .meta({ title: 'LogPage', description: 'The last records of the log' })

const change = z
  .object({
    index,
    timeMs: z.number(),
    records: z
      .array(logRecord)
      .readonly()
      .describe(
        'Records of this entry whose input contains a name from `path`. ' +
          'If there are none, all records of the entry',
      ),
    before: z.unknown().optional().describe('Missing if the state had no such part'),
    after: z.unknown().optional().describe('Missing if the state has no such part'),
  })
  .meta({ title: 'StateChange', description: 'How one entry changed a part of the state' })

export const changePage = z
  .object({
    first: index.describe('Oldest entry that this node still has'),
    before: index.nullable().describe('For earlier changes, send this as `before`; `null` if there are none'),
    changes: z
      .array(change)
      .readonly()
      .describe('The newest first. If they are long, there may be fewer than `limit`'),
  })
  .meta({ title: 'ChangePage', description: 'Changes of a part of the state' })

export const logUpdate = z
  .object({
    isFirst: z.boolean().describe('True at the start of each stream. Entries before it may have been missed'),
    missed: z.int().describe('Number of entries that are left out before these records'),
    restarted: z.boolean().describe('True if the history has started over, so that indexes may repeat'),
    records: z.array(logRecord).describe('The newest first'),
  })
  .meta({ title: 'LogUpdate', description: 'The records of new entries' })
