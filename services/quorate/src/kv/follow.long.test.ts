// `quorate kv follow`, with three nodes in this process.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { StoreClient } from '@quorate/client'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { type Nodes, openNodes, start, timeouts, token } from '../program.test-support.ts'

const sigintExitCode = 130

const test = suite<{ nodes: Nodes; client: StoreClient }>('quorate kv follow')

test.before(async (context) => {
  context.nodes = await openNodes()
  context.client = new StoreClient({ urls: [context.nodes.url(2)], token, ...timeouts })
})

test.after(async ({ nodes, client }) => {
  await client.close()
  await nodes.close()
})

const putAll = (client: StoreClient, values: Record<string, string>): Promise<number> =>
  client.putAll(Object.entries(values).map(([key, value]) => ({ key, value })))

test('the command sees whole transactions, and the files survive a node outage', async ({
  nodes,
  client,
}) => {
  const folder = temporaryFolder('follow')
  const files = join(folder, 'files')
  const log = join(folder, 'log')

  // Each run logs the contents of all files as one line, or fails while the key `site/fail` exists.
  const exec = `test ! -e ${files}/fail && echo $(cat ${files}/*) >> ${log}`
  const follow = () => start(['kv', 'follow', 'site/', '--to', files, '--exec', exec, '--url', nodes.url(1)])
  const runs = (): string[] => (existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : [])

  await putAll(client, { 'site/a': '1', 'site/b': '1', 'site/../out': 'x' })
  const first = follow()
  await waitUntil(() => runs().length === 1)

  await putAll(client, { 'site/a': '2', 'site/b': '2', 'site/fail': '' })
  await waitUntil(() =>
    first.problems.some((line) => line.startsWith('The command has failed (exit code 1)')),
  )
  is(first.problems.filter((line) => line.startsWith("'site/../out' gets no file")).length, 1)

  await nodes.crash(1)
  await client.delete('site/fail')
  await nodes.restart(1)
  await waitUntil(() => runs().length === 2)
  first.interrupt()
  is(await first.code, sigintExitCode)

  await nodes.crash(1)
  await client.delete('site/b')
  const second = follow()
  await waitUntil(() => second.problems.some((line) => line.includes('The files stay')))
  is(readFileSync(join(files, 'b'), 'utf8'), '2')

  await nodes.restart(1)
  await waitUntil(() => runs().length === 3)
  second.interrupt()

  // A line such as '21' would mean that the command saw half of a transaction.
  equal([await second.code, runs()], [sigintExitCode, ['11', '22', '2']])
})

test('a command that fails or hangs is reported, and is retried without waiting for another change', async ({
  nodes,
  client,
}) => {
  const folder = temporaryFolder('follow')

  // The third run gets the file lock only if the children of the second one were killed, too.
  const exec = `cd ${folder}; echo >>runs
    case $(wc -l <runs) in 1) exit 3;; 2) flock lock sleep 999; exit;; esac; flock lock touch done`
  await client.put('retry/a', '1')
  const options = ['--to', join(folder, 'files'), '--exec', exec, '--exec-timeout', '6s']

  const running = start(['kv', 'follow', 'retry/', ...options, '--url', nodes.url(2)])
  await waitUntil(() => existsSync(join(folder, 'done')))
  running.interrupt()

  is(await running.code, sigintExitCode)
  match(running.problems.join('\n'), /exit code 3.*Waiting for the command.*killed after 6s/s)
})

test('an edited or deleted file is repaired even though no key changed, and the command runs', async ({
  nodes,
  client,
}) => {
  const folder = temporaryFolder('follow')
  const files = join(folder, 'files')
  const log = join(folder, 'log')

  await putAll(client, { 'repair/a': '1', 'repair/b': '2' })
  const exec = `echo $(cat ${files}/*) >> ${log}`
  const running = start(['kv', 'follow', 'repair/', '--to', files, '--exec', exec, '--url', nodes.url(2)])
  const waitForLog = (runs: string) => waitUntil(() => existsSync(log) && readFileSync(log, 'utf8') === runs)
  await waitForLog('12\n')

  writeFileSync(join(files, 'a'), 'x')
  rmSync(join(files, 'b'))
  await waitForLog('12\n12\n')
  running.interrupt()
  await running.code

  equal([readFileSync(log, 'utf8'), running.out], ['12\n12\n', ['Updated 2 files', 'Updated 2 files']])
})

test.run()
