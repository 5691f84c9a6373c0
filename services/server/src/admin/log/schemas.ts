// Result schemas for the log operations. Their titles and descriptions appear in the OpenAPI document and in
// the client's generated types.
//
// An entry is one position in the log, and a record is one thing that it did, such as applying a command. A
// part is any value within the replicated state, addressed by its path.

import { z } from 'zod'

const entryIndex = z.int().min(0)

const logRecord = z
  .object({
    index: entryIndex.describe('Index of the log entry'),
    place: z.int().describe('Position within the entry, starting at 0'),
    timeMs: z.number().describe('Time of day in the group, in milliseconds since 1970'),
    kind: z.enum(['command', 'timer', 'effect', 'membership', 'upgrade']),
    node: z
      .int()
      .nullable()
      .describe('Node at which the command was submitted; `null` for records of other kinds'),
    caller: z.string().optional().describe('Identity on whose behalf the command was submitted, if any'),
    service: z.string().nullable().describe('Part of the machine; `null` if the record concerns all of it'),
    name: z.string(),
    input: z.unknown().describe('Long values are shortened'),
    outcome: z.enum(['done', 'rejected', 'failed']),
    detail: z
      .unknown()
      .describe('The result, or `{ code, message, data }` of a rejection, or `{ message }` of an error'),
  })
  .meta({ title: 'LogRecord', description: 'One thing that a log entry did' })

const partKind = z.enum(['object', 'table', 'list', 'value', 'none'])
const partSize = z.int().nullable()

const childPreview = z.object({ key: z.string(), kind: partKind, size: partSize, preview: z.string() })

export const statePart = z
  .object({
    index: entryIndex.describe('Index of the last entry that this state includes'),
    kind: partKind.describe('`none` if the state has no such part'),
    size: partSize.describe('Number of parts inside this part; `null` for a value'),
    value: z.unknown().optional(),
    entries: z.array(childPreview).readonly().optional(),
    after: z
      .string()
      .nullable()
      .describe('For the next parts, send this as `after`; `null` if there are none'),
  })
  .meta({ title: 'StatePart', description: 'A part of the replicated state, as it was after one entry' })

export const logPage = z
  .object({
    first: entryIndex.describe('Oldest entry that this node still has'),
    last: entryIndex.describe('Last applied entry'),
    before: entryIndex
      .nullable()
      .describe('For older records, send this as `before`; `null` if there are none'),
    records: z
      .array(logRecord)
      .readonly()
      .describe('Newest first. An entry is never split, so there may be a few more records than `limit`'),
  })
  .meta({ title: 'LogPage', description: 'The most recent log records' })

const stateChange = z
  .object({
    index: entryIndex,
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
    first: entryIndex.describe('Oldest entry that this node still has'),
    before: entryIndex
      .nullable()
      .describe('For earlier changes, send this as `before`; `null` if there are none'),
    changes: z
      .array(stateChange)
      .readonly()
      .describe('Newest first. If they are long, there may be fewer than `limit`'),
  })
  .meta({ title: 'ChangePage', description: 'Changes to a part of the state' })

export const logUpdate = z
  .object({
    isFirst: z.boolean().describe('True at the start of each stream. Entries before it may have been missed'),
    missed: z.int().describe('Number of entries that were skipped before these records'),
    restarted: z.boolean().describe('True if the history has started over, so that indexes may repeat'),
    records: z.array(logRecord).describe('Newest first'),
  })
  .meta({ title: 'LogUpdate', description: 'The records of new entries' })
