// Runs every command that reads data on a real terminal, while all stored strings try to control it.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { fileURLToPath } from 'node:url'
import type { AnyCommand, Io } from '@quorate/server/internal/command-line'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { openJobNodes } from '../../services/quorate/src/job/nodes.test-support.ts'
import { finish, type Nodes, openTerminal, start } from '../../services/quorate/src/program.test-support.ts'
import { createQuorate } from '../../services/quorate/src/program.ts'
import { Clients } from './stage.test-support.ts'

const test = suite('sweep of the terminal')
let nodes: Nodes

const ctrlC = '\x03'

/** Tries to hide text, set the window title, overwrite the line, and reverse the writing direction. */
const evil = 'evil\x1b[8m\x1b[30;40m\x1b]0;title\x07\x9b8m\x90\rover\b\x0e\x7f\u202e\u2066\u2028.'

const name = 'thing'

/** The CLI itself clears the line of its progress display with the first of these sequences. */
const findControls = (shown: string): string[] =>
  shown
    .replaceAll('\r\x1b[K', '')
    .replaceAll('\r\n', '')
    .match(/[\p{Cc}\u202e\u2066\u2028]/gu) ?? []

test.before(async () => {
  nodes = await openJobNodes()
})

test.after(() => nodes.close())

/** Returns what the terminal shows. Interrupts a command that runs forever once it shows `last`. */
async function show(args: string, last?: RegExp, main?: string): Promise<string> {
  const terminal = openTerminal(args, main)
  let shown = ''
  terminal.stdout.setEncoding('utf8').on('data', (chunk) => {
    const wasShown = last?.test(shown)
    shown += chunk
    if (!wasShown && last?.test(shown)) terminal.stdin.write(ctrlC)
  })

  await once(terminal, 'close')
  return shown
}

const listLeaves = (command: AnyCommand, words: readonly string[] = []): [string, AnyCommand][] =>
  command.commands.length === 0
    ? [[words.join(' '), command]]
    : command.commands.flatMap((child) => listLeaves(child, [...words, child.name()]))

test('no command lets a stored string control the terminal', async () => {
  await using clients = new Clients(nodes.url(1))
  const { store, locks, jobs } = clients

  for (const key of [name, name + evil]) await store.put(key, evil)
  await (await locks.openSession({ ttlMs: 300_000 })).acquire(name, { value: evil })
  await jobs.put(name, { command: `printf %s '${evil}'; false`, description: evil })
  await finish('job', 'run', name, '--wait')
  nodes.node(1).service.record({ kind: 'test', level: 'warn', message: evil })

  const folder = temporaryFolder('terminal')
  await finish('backup', `${folder}/backup`)

  const readers = listLeaves(await createQuorate(['job'], {} as Io)).filter(([words]) =>
    /\b(ls|get|show|watch|history|logs|export|status|events|leader)$/.test(words),
  )
  const lines = readers.flatMap(([words, { registeredArguments, options }]) => {
    const line = `${words}${registeredArguments.length === 0 ? '' : ` ${name}`}`
    return options.some(({ long }) => long === '--json') ? [line, `${line} --json`] : [line]
  })

  lines.push(
    `job logs ${name} --follow`,
    `job run ${name} --wait`,
    `replay ${folder}/backup`,
    `replay ${folder}/backup --json`,
  )

  let quoting = 0
  for (const line of lines) {
    const shown = await show(line, /watch|leader/.test(line) ? /\n/ : undefined)
    equal([line, findControls(shown)], [line, []])
    if (shown.includes('evil')) quoting++
  }

  ok(quoting >= 20, `Only ${quoting} of ${lines.length} commands show a stored string`)
})

test('a pipe gets the exact bytes', async () => {
  for (const args of [
    ['kv', 'get'],
    ['job', 'logs'],
    ['job', 'logs', '--follow'],
  ]) {
    const { code, stdout } = start([...args, name])
    await code
    equal([args, stdout().trimEnd()], [args, evil])
  }

  is((await show(`kv get ${name} | od -An -v -tx1`)).replace(/\s/g, ''), Buffer.from(evil).toString('hex'))
})

const userService = fileURLToPath(new URL('../../examples/live-limits/main.ts', import.meta.url))

test("the responses of a node cannot control the terminal, also in the CLI of a user's service", async () => {
  const node = createServer(({ url = '' }, response) => {
    response.writeHead(url.startsWith('/failing') ? 403 : 200, {
      'quorate-node': 1,
      'content-type': 'application/json',
    })
    response.end(
      JSON.stringify({
        result: evil,
        value: evil,
        rejection: null,
        error: { code: 'forbidden', message: evil },
      }),
    )
  })

  await once(node.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(node.address() as AddressInfo).port}`

  try {
    for (const [args, main] of [
      [`kv get a --url ${url}/failing`, undefined],
      [`token ls --url ${url}/failing`, userService],
      [`config get a --json --url ${url}`, userService],
      [`call buy 1 --url ${url}`, userService],
    ] as const) {
      const shown = await show(args, undefined, main)
      match(shown, 'evil')
      equal([args, findControls(shown)], [args, []])
    }
  } finally {
    node.close()
  }
})

test("a client cannot control the terminal that shows a node's log", async () => {
  const terminal = openTerminal('serve --dev --port 0')
  let shown = ''

  terminal.stdout.setEncoding('utf8').on('data', (chunk) => {
    shown += chunk
  })

  try {
    await waitUntil(() => shown.includes('in a browser'))
    await using clients = new Clients(`${/listens on (\S+)/.exec(shown)?.[1]}`)

    const controller = new AbortController()
    await clients.jobs.put(name, { handler: name })
    const working = clients.jobs.work(
      { [name]: () => Promise.reject(new Error(evil)) },
      { signal: controller.signal },
    )

    await clients.jobs.run(name)
    await waitUntil(() => shown.includes('evil'))

    controller.abort()
    await working
  } finally {
    terminal.stdin.write(ctrlC)
    await once(terminal, 'close')
  }

  equal(findControls(shown), [])
})

test.run()
