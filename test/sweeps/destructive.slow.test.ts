// Runs each destructive CLI command with an input that must fail. The command must not change anything, and
// its dry run must fail with the same message. from-etcd.all.test.ts does this with a real etcd.

import { JobClient, StoreClient } from '@quorate/client'
import type { AnyCommand, Io } from '@quorate/server/internal/command-line'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { collect } from '../../services/quorate/src/connection.ts'
import {
  type Nodes,
  openNodes,
  start,
  timeouts,
  token,
} from '../../services/quorate/src/program.test-support.ts'
import { createQuorate } from '../../services/quorate/src/program.ts'

interface Case {
  /** Why the command must fail. */
  readonly reason: string

  readonly args: string

  /** The standard input. */
  readonly input?: string

  /** The identity that runs the command. Default: an unrestricted operator. */
  readonly as?: keyof typeof identities

  /** Settings that apply during this case. */
  readonly settings?: Readonly<Record<string, number>>

  readonly error: RegExp
}

const prefixes = { keys: ['app/'], jobs: ['app/'] }
const identities = {
  reader: { role: 'reader' },
  client: { role: 'client' },
  tenant: { role: 'operator', prefixes },
} as const

/** Builds an import whose first transaction is valid and overwrites a key, and whose last line is `last`. */
function importEndingWith(last: object): string {
  const validLines = Array.from({ length: 1_000 }, (_, index) => ({ key: `app/${index}` }))
  const lines = [{ key: 'app/old' }, ...validLines, last]
  return lines.map((line) => JSON.stringify({ value: '', ...line })).join('\n')
}

function importOverQuota(setting: string, bytes: number): Case {
  return {
    reason: `it exceeds ${setting}`,
    args: '-',
    input: importEndingWith({ key: 'app/x', value: 'x'.repeat(1_200_000) }),
    as: 'client',
    settings: { [setting]: bytes },
    error: new RegExp(setting),
  }
}

const importCases: readonly Case[] = [
  {
    reason: 'the last key is too long',
    args: '-',
    input: importEndingWith({ key: 'k'.repeat(1_001) }),
    error: /line 1002: key/,
  },
  {
    reason: 'the last value is too large',
    args: '-',
    input: importEndingWith({ key: 'app/big', value: 'x'.repeat(20_001) }),
    settings: { 'store.requestBytesMax': 20_000 },
    error: /'app\/big' cannot be imported/,
  },
  {
    reason: "the last key is outside the tenant's prefix",
    args: '-',
    input: importEndingWith({ key: 'foreign' }),
    as: 'tenant',
    error: /'foreign'/,
  },
  {
    reason: 'a reader runs it',
    args: '-',
    input: importEndingWith({ key: 'app/x' }),
    as: 'reader',
    error: /role/,
  },
  importOverQuota('store.bytesMax', 100_000),
  importOverQuota('store.bytesPerClientMax', 100_000),
  importOverQuota('limits.stateBytesMax', 1_500_000),
  {
    reason: 'many small keys fill the memory',
    args: '-',
    input: `${importEndingWith({ key: 'app/x' })}\n${importEndingWith({ key: 'app/y' })}`,
    settings: { 'limits.stateBytesMax': 1_300_000 },
    error: /limits.stateBytesMax/,
  },
]

/** Builds a job file that starts with a valid change. */
const jobFileWith = (jobs: object): string => JSON.stringify({ 'app/first': { handler: 'app/new' }, ...jobs })

/** A job that depends on that first change, and is therefore applied after it. */
const dependent = { handler: 'app/work', after: 'app/first' }

const manyDependents = Object.fromEntries(
  Array.from({ length: 101 }, (_, index) => [`app/${index}`, dependent]),
)
const pruneArgs = '- --yes --prune'

function applyOverQuota(setting: string, limit: number): Case {
  return {
    reason: `it exceeds ${setting}`,
    args: pruneArgs,
    input: jobFileWith({ 'app/w': dependent, 'app/x': dependent, 'app/y': dependent, 'app/z': dependent }),
    as: 'tenant',
    settings: { [setting]: limit },
    error: /'app\/[w-z]'/,
  }
}

const applyCases: readonly Case[] = [
  { reason: 'a client runs it', args: pruneArgs, input: jobFileWith({}), as: 'client', error: /role/ },
  {
    reason: "a job is outside the tenant's prefix",
    args: pruneArgs,
    input: jobFileWith({ foreign: dependent }),
    as: 'tenant',
    error: /'foreign'/,
  },
  {
    reason: "a lock is outside the tenant's prefix",
    args: pruneArgs,
    input: jobFileWith({ 'app/x': { ...dependent, lock: 'foreign' } }),
    as: 'tenant',
    error: /app\/x.*'foreign'/,
  },
  {
    reason: "a tenant's job has a command",
    args: pruneArgs,
    input: jobFileWith({ 'app/x': { command: 'date', after: 'app/first' } }),
    as: 'tenant',
    error: /app\/x.*command or request/,
  },
  {
    reason: 'a job is too large',
    args: pruneArgs,
    input: jobFileWith({ 'app/x': { ...dependent, input: 'x'.repeat(2_000) } }),
    settings: { 'jobs.jobSizeMax': 1_000 },
    error: /'app\/x' has 2\d+ characters/,
  },
  applyOverQuota('jobs.jobsMax', 4),
  applyOverQuota('jobs.specBytesMax', 1_000),
  applyOverQuota('jobs.jobsPerClientMax', 3),
  applyOverQuota('jobs.specBytesPerClientMax', 1_000),
  {
    reason: 'it forms a cycle with an existing job',
    args: '- --yes',
    input: jobFileWith({ 'app/old': { ...dependent, after: 'app/next' } }),
    error: /after itself/,
  },
  {
    reason: 'a job has too many dependents',
    args: pruneArgs,
    input: jobFileWith(manyDependents),
    error: /100 jobs/,
  },
]

const cases: Readonly<Record<string, readonly Case[]>> = {
  'kv import': importCases,
  'kv delete': [
    { reason: 'a reader deletes a key', args: 'app/old', as: 'reader', error: /role/ },
    { reason: 'the revision differs', args: 'app/old --if-revision 999', error: /has revision/ },
    { reason: 'the key does not exist', args: 'none', error: /no key/ },
    { reason: 'a reader deletes a prefix', args: '--prefix app/', as: 'reader', error: /role/ },
    { reason: "the prefix exceeds the tenant's", args: '--prefix ap', as: 'tenant', error: /may not use/ },
  ],
  'kv compact': [
    { reason: 'a client runs it', args: '--json', as: 'client', error: /role/ },
    { reason: 'a tenant runs it', args: '--json', as: 'tenant', error: /prefixes|restrict/ },
    { reason: 'the revision is in the future', args: '--revision 999', error: /999/ },
  ],
  'job apply': applyCases,
  'job add': [
    { reason: 'it forms a cycle', args: '--replace --after app/next app/old -- date', error: /after itself/ },
  ],
  'lock release': [{ reason: 'a client forces it', args: 'none --force', as: 'client', error: /role/ }],
  'token revoke': [
    { reason: 'a client runs it', args: 'reader', as: 'client', error: /role/ },
    { reason: 'a tenant runs it', args: 'reader', as: 'tenant', error: /prefixes|restrict/ },
    { reason: 'the token does not exist', args: 'reader --id none', error: /no credential/ },
    { reason: 'the identity does not exist', args: 'none', error: /no identity/ },
  ],
  'members add': [{ reason: 'the node does not exist', args: '9', error: /9/ }],
  'members remove': [
    { reason: 'no voter would remain', args: '1 2 3', error: /voter/ },
    { reason: 'a client runs it', args: '3', as: 'client', error: /role/ },
  ],
  'members replace': [{ reason: 'the new node does not exist', args: '3 9', error: /9/ }],
}

/** These need hosts, or data directories. */
const testedElsewhere = /^(recover|reset|install|uninstall)\b/

const test = suite('sweep of destructive commands')
let nodes: Nodes
let store: StoreClient
let jobs: JobClient
const tree = new Map<string, AnyCommand>()

test.before(async () => {
  const addCommands = (parent: AnyCommand, prefix: string): void => {
    for (const command of parent.commands) {
      tree.set(prefix + command.name(), command)
      addCommands(command, `${prefix}${command.name()} `)
    }
  }

  addCommands(await createQuorate(['serve', 'doctor', 'cluster', 'job'], {} as Io), '')

  nodes = await openNodes()
  process.env['QUORATE_URL'] = nodes.url(1)
  for (const [name, permissions] of Object.entries(identities)) {
    await nodes.createToken(name, { ...permissions, token: name })
  }

  const options = { urls: [nodes.url(1)], token, ...timeouts }
  store = new StoreClient(options)
  jobs = new JobClient(options)

  for (const value of ['1', '2']) await store.put('app/old', value)
  await jobs.put('app/old', { handler: 'app/work' })
  await jobs.put('app/next', { handler: 'app/work', after: 'app/old' })
})

test.after(async () => {
  await Promise.all([store.close(), jobs.close()])
  await nodes.close()
})

async function run(line: string, { as, input }: Partial<Case> = {}) {
  process.env['QUORATE_TOKEN'] = as ?? token
  const { code, problems } = start(line.split(' '), { input })
  return { code: await code, problems: problems.join('\n') }
}

const captureState = async () => ({
  revision: await store.revision(),
  compacted: nodes.node(1).replica.state.store.compacted,
  jobs: (await collect(jobs.list())).map(({ name, revision }) => [name, revision]),
  metadata: [...nodes.node(1).replica.metadata.records],
  voters: nodes.node(1).replica.status.voters,
})

const hasOption = (name: string, pattern: RegExp): boolean =>
  tree.get(name)?.options.some(({ long }) => pattern.test(`${long}`)) === true

test('each command that asks, replaces, prunes, forces or has a dry run has cases', () => {
  const found = [...tree.keys()].filter(
    (name) => hasOption(name, /^--(dry-run|replace|yes|prune|force)$/) && !testedElsewhere.test(name),
  )
  equal(found.sort(), Object.keys(cases).sort())
})

for (const [name, commandCases] of Object.entries(cases)) {
  for (const { settings = {}, ...testCase } of commandCases) {
    test(`${name} changes nothing if ${testCase.reason}`, async () => {
      for (const [setting, value] of Object.entries(settings)) {
        equal(await run(`config set ${setting} ${value}`), { code: 0, problems: '' })
      }

      await using _ = {
        // Restores the settings even if the test fails.
        async [Symbol.asyncDispose]() {
          for (const setting of Object.keys(settings)) is((await run(`config unset ${setting}`)).code, 0)
        },
      }

      const before = await captureState()

      const dry =
        hasOption(name, /^--dry-run$/) && (await run(`${name} --dry-run ${testCase.args}`, testCase))
      const real = await run(`${name} ${testCase.args}`, testCase)

      ok(real.code !== 0)
      equal(await captureState(), before)
      match(real.problems, testCase.error)
      if (dry) equal(dry, real)
    })
  }
}

test.run()
