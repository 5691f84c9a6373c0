// `npm run recording` records docs/images/playground.gif for the README: a node is wiped, and rejoins.

import { execFileSync, spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { createCli, main } from '@quorate/server/internal/command-line'
import { chromium, type Page } from 'playwright-core'

const file = 'docs/images/playground.gif'
const frameMs = 200

async function play(page: Page): Promise<void> {
  const node = page.getByRole('region', { name: 'Node 3' })
  const click = (name: string) => node.getByRole('button', { name }).click()
  await page.waitForTimeout(4_000)
  await click('Wipe')
  await page.waitForTimeout(4_000)
  await click('Restart')
  await node.getByText('✓ equal').waitFor()
  await page.waitForTimeout(4_000)
}

/** Returns ImageMagick's arguments for the frames, each with the time for which it was current. */
async function record(address: string, folder: string): Promise<string[]> {
  const executablePath = execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim()
  await using browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] })
  const page = await browser.newPage({ viewport: { width: 1000, height: 800 } })
  await page.goto(address)
  await page.getByText('acquire printer').first().waitFor()
  const frames: string[] = []
  let isPlaying = true
  const played = play(page).finally(() => {
    isPlaying = false
  })
  const clip = (await page.locator('.columns').boundingBox()) as { y: number; height: number }
  while (isPlaying) {
    const path = join(folder, `${frames.length}.png`)
    const startMs = performance.now()
    const area = { x: 0, y: clip.y - 40, width: 1000, height: clip.height + 50 }
    await Promise.all([page.screenshot({ path, clip: area }), page.waitForTimeout(frameMs)])
    frames.push('-delay', `${Math.round((performance.now() - startMs) / 10)}`, path)
  }
  await played
  return frames
}

await main(
  createCli('npm run recording --', `Records ${file}. Needs chromium and imagemagick.`).action(async () => {
    const folder = await mkdtemp(join(tmpdir(), 'quorate-recording-'))
    const playground = spawn('npm', ['start', '--', '--port', '0'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    try {
      for await (const line of createInterface(playground.stdout)) {
        const [, address] = /Open (\S+)/.exec(line) ?? []
        if (address === undefined) continue
        execFileSync('convert', [...(await record(address, folder)), '+dither', '-layers', 'Optimize', file])
        return console.log(`Recorded ${file}`)
      }
      throw new Error('npm start has failed')
    } finally {
      playground.kill()
      await rm(folder, { recursive: true })
    }
  }),
)
