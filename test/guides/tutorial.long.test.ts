// Follows docs/tutorial.md word for word: saves its files, runs its commands, and compares what they print.
//
// A block of commands runs on the reader's computer, unless `node=…` names hosts. `keeps-running` marks a server, which
// ends when the next one starts at its place. A block of text is the output of the commands before it.

import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { is, ok } from 'uvu/assert'
import { packCopy } from '../../scripts/checks/packages/tarballs.ts'
import { root } from '../../scripts/root.ts'
import { temporaryFolder } from '../../scripts/temporary-folder.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('the tutorial')

const blocks = readFileSync(join(root, 'docs/tutorial.md'), 'utf8').matchAll(/^```(\w+)(.*?)\n(.*?)^```/gms)

/** The folder of the reader's computer is 0, and those of the hosts are their node ids. */
const folders = temporaryFolder('tutorial')
for (const place of [0, 1, 2, 3]) mkdirSync(join(folders, `${place}`))

const scp = 'scp() { cp "$1" "../$(echo "$2" | tr -dc abc | tr abc 123)"; }'

/** Changes the commands so that they need neither a registry nor ssh. */
const adapt = (commands: string, clone: string): string =>
  `${scp}\n${commands}`
    .replaceAll('/path/to/clone', clone)
    .replaceAll(
      /(?<=^npm install .*) (zod|tsx|typescript|esbuild|@types\/node)\b/gm,
      ` ${root}/node_modules/$1`,
    )

function listPlaces(marks: string): number[] {
  const nodes = /node=(\S+)/.exec(marks)?.[1] ?? '0'
  return nodes === 'all' ? [1, 2, 3] : nodes.split(',').map(Number)
}

test('each step works, from an empty folder to the upgrade of three hosts', async () => {
  const { workspace } = await packCopy()
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const env = { PATH: process.env['PATH'], HOME: folders, npm_config_offline: 'true' }

  /** The reader's computer borrows the network of node 1, because the tutorial has fixed ports. */
  const start = (place: number, commands: string) => {
    const options = { cwd: join(folders, `${place}`), env, detached: true }
    const child = cluster.node(place || 1).spawn('sh', ['-ec', adapt(commands, workspace)], options)
    const terminal = { child, output: '', errors: '', exit: once(child, 'close') }
    child.stdout?.on('data', (part) => (terminal.output += part))
    child.stderr?.on('data', (part) => (terminal.errors += part))
    return terminal
  }

  const servers = new Map<number, ReturnType<typeof start>>()
  const restart = async (place: number, command: string): Promise<void> => {
    const old = servers.get(place || 1)
    if (old?.child.pid !== undefined) process.kill(-old.child.pid, 'SIGINT')
    await old?.exit
    const server = start(place, `exec ${command}`)
    servers.set(place || 1, server)
    const responses = (): boolean => server.output.includes('listens on')
    await waitUntil(() => responses() || server.child.exitCode !== null)
    ok(responses(), `${command}${server.output}${server.errors}`)
  }

  let printed = ''
  for (const [, language, marks = '', text = ''] of blocks) {
    if (language === 'text') is(printed, text)
    else if (language !== 'sh') writeFileSync(join(folders, '0', /^\/\/ (\S+)/.exec(text)?.[1] ?? ''), text)
    else if (!marks.includes('not-run'))
      for (const place of listPlaces(marks)) {
        if (marks.includes('keeps-running')) await restart(place, text)
        else {
          const terminal = start(place, text)
          const [code] = await terminal.exit
          is(code, 0, `${text}${terminal.output}${terminal.errors}`)
          printed = terminal.output
        }
      }
  }
  is(printed, '1\n', 'the last step has run')
})

test.run()
