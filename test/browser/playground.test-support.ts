// Runs a playground, such as that of `npm start`, as a child process, and operates its page.

import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Locator, Page } from 'playwright-core'
import { start } from '../../services/quorate/start/main-process.test-support.ts'

export interface RunningPlayground extends AsyncDisposable {
  /** The address that the playground printed, with its token. */
  readonly address: string
}

/** Runs `npm start` with these options. */
export function startPlayground(...options: string[]): Promise<RunningPlayground> {
  return waitForPlayground(start('--port', '0', ...options))
}

export async function waitForPlayground(child: ChildProcessWithoutNullStreams): Promise<RunningPlayground> {
  const exited = once(child, 'exit')
  child.stderr.pipe(process.stderr)

  const stop = async (): Promise<void> => {
    child.kill('SIGINT')
    await exited
  }

  for await (const line of createInterface(child.stdout)) {
    const address = /Open (\S+) in a browser/.exec(line)?.[1]
    if (address === undefined) continue

    child.stdout.resume()
    return { address, [Symbol.asyncDispose]: stop }
  }

  throw new Error('The playground exited before it printed its address')
}

export function findColumn(page: Page, node: number): Locator {
  return page.getByRole('region', { name: `Node ${node}` })
}

/** Clicks one of a node's buttons, such as `Crash`. */
export function press(page: Page, node: number, button: string): Promise<void> {
  return findColumn(page, node).getByRole('button', { name: button }).click()
}

/** Waits until a node's heading shows a condition, such as `isolated`. */
export function waitForCondition(page: Page, node: number, condition: string): Promise<void> {
  return findColumn(page, node).getByRole('heading').getByText(condition, { exact: true }).waitFor()
}

/** Waits until all nodes are running and have the same state. */
export function waitForAgreement(page: Page): Promise<void> {
  return findColumn(page, 1).getByText('✓ equal').waitFor()
}
