// Runs scripts/own-project/jsdom-tests.js with the packed client against real nodes. Needs the npm registry.

import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DevGroup } from '@quorate/server'
import { run } from '@quorate/test-support/tools'
import { root } from '@quorate/test-support/workspace'
import { build } from 'esbuild'
import { service } from 'quorate'
import { ok } from 'uvu/assert'
import { hangLimitMs } from '../../../test/support/wait-until.ts'
import { createProject } from './bundles.ts'

interface Runner {
  readonly packages: readonly string[]

  /** Arguments for Node.js. */
  readonly command: string
}

const { devDependencies } = JSON.parse(readFileSync(join(root, 'scripts/tools/package.json'), 'utf8'))

const jest = (version: number, environment: string, ...extraPackages: string[]): Runner => ({
  packages: [`jest@${version}`, `jest-environment-jsdom@${version}`, ...extraPackages],
  command: `--experimental-vm-modules node_modules/.bin/jest --transform={} --env=${environment}`,
})

const vitest = (pool: string): Runner => ({
  packages: [`vitest@${devDependencies.vitest}`, 'jsdom@27'],
  command: `node_modules/.bin/vitest run --globals --environment=jsdom --pool=${pool}`,
})

export const jsdomRunners: Readonly<Record<string, Runner>> = {
  'jest 29': jest(29, 'jsdom'),
  'jest 30': jest(30, 'jsdom'),
  'jest-fixed-jsdom': jest(30, 'jest-fixed-jsdom', 'jest-fixed-jsdom@0.0.11'),
  vitest: vitest('forks'),
  'vitest with vmForks': vitest('vmForks'),
}

/** @param importNames all entry points. The tests import those that can be bundled for a browser */
export async function checkJsdom(
  { packages, command }: Runner,
  tarballs: readonly string[],
  importNames: readonly string[],
): Promise<void> {
  const core = tarballs.filter((path) => /quorate-core-[^/]*$/.test(path))
  const project = await createProject(tarballs, [...core, ...packages])
  copyFileSync(join(root, 'scripts/own-project/jsdom-tests.js'), join(project, 'page.test.js'))

  const options = { absWorkingDir: project, bundle: true, write: false, logLevel: 'silent' } as const
  const bundles = await Promise.allSettled(
    importNames.map((name) => build({ ...options, entryPoints: [name] })),
  )
  const entryPoints = importNames.filter((_, index) => bundles[index]?.status === 'fulfilled')
  ok(entryPoints.includes('@quorate/client/base'))

  await using group = await DevGroup.open(service, {
    allowedHosts: ['localhost'],
    log: null,
    limits: { deadlineMs: hangLimitMs },
  })
  const testConfig = JSON.stringify({ entryPoints, urls: [group.url(3), group.url(1)] })
  await group.crash(3)

  const runner = [process.execPath, ...command.split(' '), `--testTimeout=${hangLimitMs}`]
  // An earlier Vite build in this process leaves NODE_ENV=production, so Vitest cannot load Node's modules.
  await run('env', ['NODE_ENV=test', `QUORATE_TEST=${testConfig}`, ...runner], project)
}
