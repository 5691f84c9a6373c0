// The status, and the reports between nodes.

import { z } from 'zod'

const standing = z
  .object({
    ok: z.boolean(),
    code: z.string().describe('Kind of the problem, for applications; `ok` if there is none'),
    message: z.string().describe('The problem, and what to do about it'),
  })
  .meta({ title: 'Standing', description: 'The worst problem that a node knows of, in one line' })

const problem = z
  .object({
    code: z.string().describe('Kind of the problem, for applications, such as `job-failing`'),
    message: z.string().describe('The cause, without a full stop at the end'),
    hint: z.string().describe('The action that fixes the problem, without a full stop at the end'),
    node: z.int().nullable().describe('The node that has the problem; `null` if it concerns the whole group'),
    subject: z
      .object({ kind: z.string(), name: z.string() })
      .optional()
      .describe('The thing concerned, such as a job: its `kind` is then `jobs`'),
    isCritical: z
      .boolean()
      .describe('True if a node or the group does not work. `Status.standing` is then not `ok`'),
  })
  .meta({ title: 'Problem', description: 'Something that needs the attention of an operator' })

const nodeids = z.array(z.int()).readonly()
const count = z.number().min(0)
const index = z.int().min(0)

/** Latest time that a `Date` can show, in milliseconds since 1970. */
const dateMsMax = 8.64e15

const latency = z.object({ p50: count, p99: count })

/** Report of a node to the others. Give each new field a default, because older builds do not send it. */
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
  state: z.enum(['ready', 'catching-up', 'no-quorum']),
  problems: z
    .array(problem)
    .readonly()
    .describe('The problems that this node reports of itself, the worst first'),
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
      'Settings of this node that do not have their default, by name; `null` while it starts, and for an identity with prefixes',
    ),
  applied: index.describe('Index of the last entry that the node has applied'),
  stored: index
    .nullable()
    .describe('Entries up to this index are on the disk of the node; `null` without storage'),
  machineVersion: count.describe('Version of the replicated machine in the build'),
  commitsPerSecond: count.describe('Commands applied in the last second'),
  latencyMs: latency
    .nullable()
    .describe('Recent latency of the commands submitted at this node, including those that failed'),
  openCommands: count.describe('Commands submitted at this node that have no response yet'),
  memoryBytes: count.describe('Memory of the process'),
  startedMs: count.max(dateMsMax).describe('Start of the node, in milliseconds since 1970'),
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
    isLeading: z.boolean().describe('Whether the node has not handed its leadership over yet'),
  })
  .meta({ title: 'Drain', description: 'A node takes no new work' })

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
    heardMs: count
      .nullable()
      .describe(
        'Age of the report in milliseconds; `null` without a report. Most fields are then placeholders',
      ),
    state: z
      .enum([...report.shape.state.options, 'silent'])
      .describe(
        '`silent`: the node has left, or has not reported for three seconds. The other fields then describe its last report',
      ),
  })
  .meta({ title: 'NodeReport', description: 'A node as another one sees it' })

export const upgrade = z
  .object({
    machineVersion: count.describe(
      'Version of the machine that the group runs; 0 if the node does not know it yet',
    ),
    isHeld: z.boolean().describe('Whether an operator keeps the group at this version'),
  })
  .meta({ title: 'UpgradeState', description: 'The version of the group, and whether it may rise' })

export const status = z
  .object({
    node: z.int().describe('Id of the node that responds'),
    group: z.string(),
    services: z
      .array(z.string())
      .readonly()
      .describe('Parts of the replicated machine, such as `locks` and `store`'),
    timeMs: count.describe('Time of this response, in milliseconds since 1970'),
    clusterTimeMs: count.describe(
      'Cluster time of this response. It determines when leases expire, and differs from `timeMs` after clocks were set',
    ),
    standing,
    problems: z.array(problem).readonly().describe('Everything that needs attention, the worst first'),
    quorum: z.boolean().describe('Whether this node is part of a majority'),
    voters: z.object({
      nodeids,
      policy: z.enum(['majority', 'votequorum']),
      next: nodeids.nullable().describe('The new voters while the voters change; otherwise `null`'),
    }),
    upgrade,
    leader: z.int().nullable().describe('Id of the node that leads; `null` if there is none'),
    leaseMs: count.describe("Default TTL of a lease, such as a lock session. It follows Corosync's timeouts"),
    ring: z
      .object({ id: z.string(), nodeids })
      .nullable()
      .describe("Corosync's ring; `null` while Corosync is down here"),
    first: index.describe('Oldest entry that the query `log` still has'),
    nodes: z
      .array(nodeReport)
      .readonly()
      .describe('The voters, and all other nodes that this one lists or reaches, by node id'),
  })
  .meta({ title: 'Status', description: 'The group as one node sees it' })

export const sample = z
  .object({
    timeMs: count.describe('End of the second that this sample covers, in milliseconds since 1970'),
    commitsPerSecond: count,
    p50: count.nullable().describe('Median latency in milliseconds; `null` if no command was submitted here'),
    p99: count.nullable(),
  })
  .meta({ title: 'Sample', description: 'The load of a node in one second' })

export const groupEvent = z
  .object({
    id: index.describe('Grows with each event of this node, and starts over when it restarts'),
    timeMs: count.describe('In milliseconds since 1970'),
    kind: z.string().describe('Such as `ring`, `round`, `transfer`, `voters`, `problem` or `run`'),
    level: z.enum(['info', 'warn']),
    message: z.string(),
    facts: z
      .record(z.string(), z.unknown())
      .describe('The values in the message, for applications. They depend on the kind'),
  })
  .meta({
    title: 'GroupEvent',
    description: 'Something that has happened in the group, as one node has seen it',
  })

/** An event that only one node can see, and that it sends to the others. */
export const sharedEvent = groupEvent.omit({ id: true, timeMs: true })
