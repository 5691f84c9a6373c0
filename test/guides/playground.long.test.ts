// `npm start` and `quorate serve --dev` as visitors use them: the printed commands and the tour in a browser.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { chromium, type Page } from 'playwright-core'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { build } from 'vite'
import { clusterTest } from '../support/cluster-test.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const quorate = [...process.execArgv, 'services/quorate/src/main.ts']
const npmStart = [...process.execArgv, 'services/quorate/start/main.ts']
const executablePath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()

/** Runs the printed commands, then `visit` with the printed address, and then presses Ctrl-C. */
async function play(args: readonly string[], visit?: (page: Page) => Promise<void>): Promise<void> {
  const child = spawn(process.execPath, [...args, '--port', '0'], { stdio: ['ignore', 'pipe', 'inherit'] })
  const exit = once(child, 'exit')

  try {
    const lines: string[] = []
    for await (const line of createInterface(child.stdout)) {
      if (lines.push(line) && line.includes('in a browser')) break
    }

    child.stdout.resume()
    await runExamples(lines.filter((line) => line.startsWith('  ')))
    if (visit !== undefined) await browse(/Open (\S+)/.exec(lines.at(-1) ?? '')?.[1] ?? '', visit)
  } finally {
    child.kill('SIGINT')
  }

  equal(await exit, [0, null])
}

async function runExamples(commands: readonly string[]): Promise<void> {
  const shell = (lines: readonly string[]) => {
    const script = lines
      .join('\n')
      .replaceAll(/quorate (?=[a-z])/g, `${process.execPath} ${quorate.join(' ')} `)
    return spawn('sh', ['-euc', script], { stdio: ['ignore', 'pipe', 'inherit'] })
  }

  const endless = commands.filter((line) => line.endsWith('# until Ctrl-C'))
  const finite = commands.filter((line) => !endless.includes(line))
  const [exports = ''] = finite
  const followers = endless.map((line) => shell([exports, `exec ${line}`]))
  let silentCount = followers.length
  for (const { stdout } of followers) stdout.once('data', () => silentCount--)

  try {
    // A follower that starts late prints the changes of a later pass.
    do {
      const child = shell(finite)
      const exit = once(child, 'exit')

      // The outputs run together, because the value 10 is printed without a newline.
      match(await text(child.stdout), /10I have the lock\n.*hello +every 1m /s)
      equal(await exit, [0, null])
      for (const { exitCode } of followers) is(exitCode, null)
    } while (silentCount > 0)
  } finally {
    for (const follower of followers) follower.kill('SIGINT')
  }
}

async function browse(address: string, visit: (page: Page) => Promise<void>): Promise<void> {
  if (executablePath === '') {
    return console.log('The tour is skipped. It needs a browser: apt-get install chromium.')
  }

  await build({ root: 'services/page', logLevel: 'warn' })
  const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] })

  try {
    const page = await browser.newPage()
    page.setDefaultTimeout(hangLimitMs)
    await page.goto(address)
    await visit(page)
  } finally {
    await browser.close()
  }
}

async function takeTour(page: Page): Promise<void> {
  const first = page.getByRole('region', { name: 'Node 1' })
  const third = page.getByRole('region', { name: 'Node 3' })

  async function step(title: string, outcome: RegExp): Promise<void> {
    await page.getByRole('button', { name: title }).click()
    await page.getByRole('region', { name: 'Guided tour' }).getByText(outcome).waitFor()
  }

  // The sample load competes for a lock.
  await first
    .getByText(/acquire printer/)
    .first()
    .waitFor()

  await step('1. Write a key', /delivered to all three nodes as entry \d+/)
  await step('2. Isolate node 3', /Node 3 is alone/)
  await third.getByText(/\d+ behind/).waitFor()

  await step('3. Crash and wipe it', /lost its process and its disk/)
  await third.getByText('Its disk is empty').waitFor()

  await step('4. Bring it back', /node [12] sent .* digests are equal/)
  await third.getByText('✓ equal').waitFor()
  await third
    .getByText(/Node 3 has caught up/)
    .first()
    .waitFor()

  await step('5. Change a CMAP key', /is now 500000 on all three nodes/)

  await page.getByLabel('Value').fill('600000')
  await page.getByRole('button', { name: 'Set' }).click()
  await page.getByText('node 3 uses 600000').waitFor()

  // The page and its other tabs need no particular node.
  await first.getByRole('button', { name: 'Crash' }).click()
  await first.getByText('Its log is on its disk').waitFor()
  await page.reload()
  await page.getByRole('link', { name: 'Jobs' }).click()
  await page.getByText('nightly-report').first().waitFor()

  await page.getByRole('link', { name: 'Playground' }).click()
  await first.getByRole('button', { name: 'Restart' }).click()
  await first.getByText('✓ equal').waitFor()
  is(await page.getByRole('alert').count(), 0)
}

const inMemory = suite('the playground in memory')

inMemory('npm start prints commands that work, and has a tour', () => play(npmStart, takeTour))

inMemory('serve --dev prints commands that work, and offers fault injection without a tour', () =>
  play([...quorate, 'serve', '--dev'], async (page) => {
    await page.getByRole('button', { name: 'Isolate' }).first().click()
    await page.getByRole('region', { name: 'Node 1' }).getByText('isolated').waitFor()
    is(await page.getByRole('region', { name: 'Guided tour' }).count(), 0)
  }),
)

inMemory.run()

const onDaemons = clusterTest('the playground on real daemons')

onDaemons('npm start -- --corosync prints commands that work, and has the same tour', () =>
  play([...npmStart, '--corosync'], takeTour),
)

onDaemons.run()
