// `npm run recording` records docs/images/playground.gif for the README: an isolated node rejects a write,
// is wiped, and rejoins.

import { execFileSync, spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { createCli, main } from '@quorate/server/internal/command-line'
import { chromium, type Page } from 'playwright-core'

const file = 'docs/images/playground.gif'
const frameMs = 200
const viewport = { width: 1000, height: 900 }

/** Time for which the animation shows each stage. */
const stageMs = 3_000

async function play(page: Page): Promise<void> {
  const node = page.getByRole('region', { name: 'Node 3' })
  const click = (name: string) => node.getByRole('button', { name }).click()

  await page.waitForTimeout(stageMs)

  await click('Isolate')
  await node.getByText('behind').waitFor()
  await click('Write')
  await node.getByText('Rejected').waitFor()
  await page.waitForTimeout(stageMs)

  await click('Wipe')
  await click('Reconnect')
  await page.waitForTimeout(stageMs)

  await click('Restart')
  await node.getByText('✓ equal').waitFor()
  await page.waitForTimeout(stageMs)
}

/** Returns ImageMagick's arguments for the frames, each with the time for which it was current. */
async function record(address: string, folder: string): Promise<string[]> {
  const executablePath = execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim()
  await using browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] })
  const page = await browser.newPage({ viewport })
  await page.goto(address)
  await page.getByText('acquire printer').first().waitFor()

  const frames: string[] = []
  let isPlaying = true
  const played = play(page).finally(() => {
    isPlaying = false
  })

  const columns = (await page.locator('.columns').boundingBox()) as { y: number; height: number }
  const margin = { top: 76, bottom: 10 }
  const clip = {
    x: 0,
    y: columns.y - margin.top,
    width: viewport.width,
    height: margin.top + columns.height + margin.bottom,
  }

  while (isPlaying) {
    const path = join(folder, `${frames.length}.png`)
    const startMs = performance.now()
    await Promise.all([page.screenshot({ path, clip }), page.waitForTimeout(frameMs)])

    const centiseconds = Math.round((performance.now() - startMs) / 10)
    frames.push('-delay', `${centiseconds}`, path)
  }

  await played
  return frames
}

async function recordPlayground(): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-recording-'))
  const playground = spawn('npm', ['start', '--', '--port', '0'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })

  try {
    for await (const line of createInterface(playground.stdout)) {
      const [, address] = /Open (\S+)/.exec(line) ?? []
      if (address === undefined) continue

      const frames = await record(address, folder)
      execFileSync('convert', [...frames, '+dither', '-layers', 'Optimize', file])
      return console.log(`Recorded ${file}`)
    }
    throw new Error('npm start has failed')
  } finally {
    playground.kill()
    await rm(folder, { recursive: true })
  }
}

const cli = createCli('npm run recording --', `Records ${file}. Needs chromium and imagemagick.`)

await main(cli.action(recordPlayground))
