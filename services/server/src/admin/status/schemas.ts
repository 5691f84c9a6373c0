// Schemas for the status that clients receive, and for the reports and events that nodes send each other.
// Their titles and descriptions appear in the OpenAPI document and in the client's generated types.

import { z } from 'zod'

const standing = z
  .object({
    ok: z.boolean(),
    code: z.string().describe('Machine-readable problem code; `ok` if there is none'),
    message: z.string().describe('The problem, and what to do about it'),
  })
  .meta({ title: 'Standing', description: 'The worst problem that a node knows of, in one line' })

const problem = z
  .object({
    code: z.string().describe('Machine-readable problem code, such as `job-failing`'),
    message: z.string().describe('The cause, without a full stop at the end'),
    hint: z.string().describe('The action that fixes the problem, without a full stop at the end'),
    node: z.int().nullable().describe('The node that has the problem; `null` if it concerns the whole group'),
    subject: z
      .object({ kind: z.string(), name: z.string() })
      .optional()
      .describe('The affected object. For a job, for example, `kind` is `jobs`'),
    isCritical: z
      .boolean()
      .describe('True if a node or the group does not work. `Status.standing` is then not `ok`'),
  })
  .meta({ title: 'Problem', description: 'Something that needs the attention of an operator' })

const nodeids = z.array(z.int()).readonly()
const nonNegative = z.number().min(0)
const nonNegativeInt = z.int().min(0)

/** The latest time that a `Date` can represent, in milliseconds since 1970. */
const dateMsMax = 8.64e15

const latency = z.object({ p50: nonNegative, p99: nonNegative })

const availabilities = ['serving', 'agreeing', 'catching-up', 'blocked', 'halted', 'down', 'stopped'] as const

/**
 * The report that each node broadcasts about itself. Any new field needs a default, because older builds do
 * not send it.
 */
export const report = z.object({
  name: z.string().nullable().describe('Host name'),
  url: z
    .url({ protocol: /^https?$/ })
    .nullable()
    .describe('URL of the node for clients on other hosts; `null` if they cannot reach it'),
  version: z.string().nullable().describe('Version of the build'),
  role: z
    .enum(['voter', 'standby', 'learner'])
    .describe('A standby has all data, and can be added to the voters. A learner never votes'),
  availability: z.enum(availabilities).optional(),
  state: z.enum(['ready', 'catching-up', 'no-quorum']),
  problems: z
    .array(problem)
    .readonly()
    .describe('The problems that this node reports about itself, worst first'),
  reaches: nodeids.describe('Nodes whose services this node reaches, itself included'),
  nodeList: nodeids
    .nullable()
    .describe(
      'Nodes in the corosync.conf of this node, in ascending order; `null` if it follows no node list',
    ),
  settings: z
    .record(z.string(), z.string())
    .nullable()
    .describe(
      'Settings of this node that differ from their defaults, by name; `null` while it starts, and for an identity with prefixes',
    ),
  groupId: nonNegativeInt
    .nullable()
    .default(null)
    .describe("Random id of the node's group, which a recovery keeps; `null` if it has no group"),
  recoveredMs: nonNegative
    .nullable()
    .default(null)
    .describe("Time of the last recovery of the node's group, in milliseconds since 1970; `null` if none"),
  applied: nonNegativeInt.describe('Index of the last entry that the node has applied'),
  stored: nonNegativeInt
    .nullable()
    .describe('Entries up to this index are on the disk of the node; `null` without storage'),
  machineVersion: nonNegative.describe('Version of the replicated machine in the build'),
  protocolVersion: nonNegative.default(1).describe("Highest version of Quorate's protocol in the build"),
  commitsPerSecond: nonNegative.describe('Commands applied in the last second'),
  latencyMs: latency
    .nullable()
    .describe('Recent latency of the commands submitted at this node, including those that failed'),
  openCommands: nonNegative.describe('Commands submitted at this node that have no response yet'),
  memoryBytes: nonNegative.describe('Resident memory of the process'),
  startedMs: nonNegative
    .max(dateMsMax)
    .describe('Time at which the node started, in milliseconds since 1970'),
})

export type Report = z.infer<typeof report>

export const drain = z
  .object({
    until: z
      .enum(['resume', 'restart'])
      .describe('`resume`: an operator has drained the node. `restart`: it is stopping, or has stopped'),
    effects: z
      .array(z.string())
      .readonly()
      .describe(
        'Keys of the effects that the node still performs, such as runs of jobs. Empty for an identity with prefixes',
      ),
    isLeading: z.boolean().describe('True until the node has handed over its leadership'),
  })
  .meta({ title: 'Drain', description: 'The state of a draining node, which takes no new work' })

/** A node's own report, plus the fields that the responding node adds. */
const nodeReport = z
  .object({
    node: z.int().describe('Node id'),
    ...report.shape,
    urls: z
      .array(z.string())
      .readonly()
      .describe(
        "`url`, and then the same URL on each other link of Corosync, if its host is a link's address",
      ),
    drain: drain.nullable().describe('`null` unless the node is draining'),
    heardMs: nonNegative
      .nullable()
      .describe(
        'Age of the report in milliseconds; `null` without a report. Most fields are then placeholders',
      ),
    availability: z
      .enum([...availabilities, 'silent'])
      .describe(
        "Whether the node serves clients: its replica's availability, or `silent` if the node has left, or has not reported for three seconds. The other fields then describe its last report",
      ),
    state: z
      .enum([...report.shape.state.options, 'silent'])
      .describe(
        'How the node takes part in the group. `ready` means that it is part of a majority and up to date, even if it is halted',
      ),
  })
  .meta({ title: 'NodeReport', description: 'A node as another one sees it' })

export const upgrade = z
  .object({
    machineVersion: nonNegative.describe(
      'Version of the machine that the group runs; 0 if the node does not know it yet',
    ),
    protocolVersion: nonNegative.describe(
      "Version of Quorate's protocol that the group runs; 0 if the node does not know it yet",
    ),
    isHeld: z.boolean().describe('Whether an operator keeps the group at this version'),
  })
  .meta({
    title: 'UpgradeState',
    description: 'The version that the group runs, and whether upgrades are on hold',
  })

export const status = z
  .object({
    node: z.int().describe('Id of the node that responds'),
    group: z.string(),
    services: z
      .array(z.string())
      .readonly()
      .describe('Parts of the replicated machine, such as `locks` and `store`'),
    timeMs: nonNegative.describe('Time of this response, in milliseconds since 1970'),
    clusterTimeMs: nonNegative.describe(
      'Cluster time of this response. It determines when leases expire, and differs from `timeMs` after clocks were set',
    ),
    standing,
    problems: z.array(problem).readonly().describe('Everything that needs attention, worst first'),
    quorum: z.boolean().describe('Whether this node is part of a majority'),
    voters: z.object({
      nodeids,
      policy: z.enum(['majority', 'votequorum']),
      next: nodeids.nullable().describe('The new voters while the voters change; otherwise `null`'),
    }),
    upgrade,
    leader: z.int().nullable().describe('Node id of the leader; `null` if there is none'),
    leaseMs: nonNegative.describe(
      "Default TTL of a lease, such as a lock session. It follows Corosync's timeouts",
    ),
    ring: z
      .object({ id: z.string(), nodeids })
      .nullable()
      .describe("Corosync's ring; `null` while Corosync is down here"),
    first: nonNegativeInt.describe('Oldest entry that the query `log` still has'),
    nodes: z
      .array(nodeReport)
      .readonly()
      .describe('The voters, and all other nodes that this one lists or reaches, by node id'),
  })
  .meta({ title: 'Status', description: 'The group as one node sees it' })

export const sample = z
  .object({
    timeMs: nonNegative.describe('End of the second that this sample covers, in milliseconds since 1970'),
    commitsPerSecond: nonNegative,
    p50: nonNegative
      .nullable()
      .describe('Median latency in milliseconds; `null` if no command was submitted here'),
    p99: nonNegative.nullable(),
  })
  .meta({ title: 'Sample', description: 'The load of a node in one second' })

export const groupEvent = z
  .object({
    id: nonNegativeInt.describe('Grows with each event of this node, and starts over when it restarts'),
    timeMs: nonNegative.describe('In milliseconds since 1970'),
    kind: z.string().describe('Such as `ring`, `round`, `transfer`, `voters`, `problem` or `run`'),
    level: z.enum(['info', 'warn']),
    message: z.string(),
    facts: z
      .record(z.string(), z.unknown())
      .describe('The values in the message, for applications. They depend on the kind'),
  })
  .meta({
    title: 'GroupEvent',
    description: 'An event in the group, as one node observed it',
  })

/** An event that only one node observes and therefore broadcasts. Each receiver adds its own id and time. */
export const sharedEvent = groupEvent.omit({ id: true, timeMs: true })
