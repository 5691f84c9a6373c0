// Gives each destructive command of the CLI work that must fail. The command must then have changed nothing,
// and its dry run must have failed in the same words. from-etcd.all.test.ts does this with a real etcd.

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
  readonly args: string
  readonly input?: string

  /** Name of the identity. Default: an operator without restrictions. */
  readonly as?: keyof typeof identities

  readonly settings?: Readonly<Record<string, number>>
  readonly error: RegExp
}

const prefixes = { keys: ['app/'], jobs: ['app/'] }
const identities = {
  reader: { role: 'reader' },
  client: { role: 'client' },
  tenant: { role: 'operator', prefixes },
} as const

/** The first part of this import is good, and overwrites a key. */
const keysAnd = (last: object): string =>
  [{ key: 'app/old' }, ...Array.from({ length: 1_000 }, (_, place) => ({ key: `app/${place}` })), last]
    .map((line) => JSON.stringify({ value: '', ...line }))
    .join('\n')

/** Prunes or changes a job before the service sees the given ones. */
const applying = (jobs: object, prune = '--prune') => ({
  args: `- --yes ${prune}`,
  input: JSON.stringify({ 'app/first': { handler: 'app/new' }, ...jobs }),
})
const late = { handler: 'app/work', after: 'app/first' }

const cases: Readonly<Record<string, readonly Case[]>> = {
  'kv import': [
    { args: '-', input: keysAnd({ key: 'k'.repeat(1_001) }), error: /line 1002: key/ },
    {
      args: '-',
      input: keysAnd({ key: 'app/big', value: 'x'.repeat(20_001) }),
      settings: { 'store.requestBytesMax': 20_000 },
      error: /'app\/big' cannot be imported/,
    },
    { args: '-', input: keysAnd({ key: 'foreign' }), as: 'tenant', error: /'foreign'/ },
    { args: '-', input: keysAnd({ key: 'app/x' }), as: 'reader', error: /role/ },
    ...['store.bytesMax', 'store.bytesPerClientMax', 'limits.stateBytesMax'].map((name) => ({
      args: '-',
      input: keysAnd({ key: 'app/x', value: 'x'.repeat(1_200_000) }),
      as: 'client' as const,
      settings: { [name]: name.startsWith('store') ? 100_000 : 1_500_000 },
      error: new RegExp(name),
    })),
    {
      args: '-',
      input: `${keysAnd({ key: 'app/x' })}\n${keysAnd({ key: 'app/y' })}`,
      settings: { 'limits.stateBytesMax': 1_300_000 },
      error: /limits.stateBytesMax/,
    },
  ],
  'kv delete': [
    { args: 'app/old', as: 'reader', error: /role/ },
    { args: 'app/old --if-revision 999', error: /has revision/ },
    { args: 'none', error: /no key/ },
    { args: '--prefix app/', as: 'reader', error: /role/ },
    { args: '--prefix ap', as: 'tenant', error: /may not use/ },
  ],
  'kv compact': [
    { args: '--json', as: 'client', error: /role/ },
    { args: '--json', as: 'tenant', error: /prefixes|restrict/ },
    { args: '--revision 999', error: /999/ },
  ],
  'job apply': [
    { ...applying({}), as: 'client', error: /role/ },
    { ...applying({ foreign: late }), as: 'tenant', error: /'foreign'/ },
    { ...applying({ 'app/x': { ...late, lock: 'foreign' } }), as: 'tenant', error: /app\/x.*'foreign'/ },
    {
      ...applying({ 'app/x': { command: 'date', after: 'app/first' } }),
      as: 'tenant',
      error: /app\/x.*command or request/,
    },
    {
      ...applying({ 'app/x': { ...late, input: 'x'.repeat(2_000) } }),
      settings: { 'jobs.jobSizeMax': 1_000 },
      error: /'app\/x' has 2\d+ characters/,
    },
    ...Object.entries({
      jobsMax: 4,
      specBytesMax: 1_000,
      jobsPerClientMax: 3,
      specBytesPerClientMax: 1_000,
    }).map(([name, value]) => ({
      ...applying({ 'app/w': late, 'app/x': late, 'app/y': late, 'app/z': late }),
      as: 'tenant' as const,
      settings: { [`jobs.${name}`]: value },
      error: /'app\/[w-z]'/,
    })),
    { ...applying({ 'app/old': { ...late, after: 'app/next' } }, '--yes'), error: /after itself/ },
    {
      ...applying(Object.fromEntries(Array.from({ length: 101 }, (_, place) => [`app/${place}`, late]))),
      error: /100 jobs/,
    },
  ],
  'job add': [{ args: '--replace --after app/next app/old -- date', error: /after itself/ }],
  'lock release': [{ args: 'none --force', as: 'client', error: /role/ }],
  'token revoke': [
    { args: 'reader', as: 'client', error: /role/ },
    { args: 'reader', as: 'tenant', error: /prefixes|restrict/ },
    { args: 'reader --id none', error: /no credential/ },
    { args: 'none', error: /no identity/ },
  ],
  'members add': [{ args: '9', error: /9/ }],
  'members remove': [
    { args: '1 2 3', error: /voter/ },
    { args: '3', as: 'client', error: /role/ },
  ],
  'members replace': [{ args: '3 9', error: /9/ }],
}

/** These need hosts, or a group without a majority. */
const testedElsewhere = /^(force|install|uninstall)\b/

const test = suite('sweep of destructive commands')
let nodes: Nodes
let store: StoreClient
let jobs: JobClient
const tree = new Map<string, AnyCommand>()

test.before(async () => {
  const addCommands = (parent: AnyCommand, above: string): void => {
    for (const command of parent.commands) {
      tree.set(above + command.name(), command)
      addCommands(command, `${above}${command.name()} `)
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

const capture = async () => ({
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

for (const [name, each] of Object.entries(cases)) {
  for (const { settings = {}, ...given } of each) {
    test(`${name} ${given.args} as ${given.as ?? 'operator'} ${Object.keys(settings)} fails with ${given.error}`, async () => {
      for (const [setting, value] of Object.entries(settings)) {
        equal(await run(`config set ${setting} ${value}`), { code: 0, problems: '' })
      }

      await using _ = {
        async [Symbol.asyncDispose]() {
          for (const setting of Object.keys(settings)) is((await run(`config unset ${setting}`)).code, 0)
        },
      }

      const before = await capture()
      const dry = hasOption(name, /^--dry-run$/) && (await run(`${name} --dry-run ${given.args}`, given))
      const real = await run(`${name} ${given.args}`, given)
      ok(real.code !== 0)
      equal(await capture(), before)
      match(real.problems, given.error)
      if (dry) equal(dry, real)
    })
  }
}

test.run()
