// The queue in docs/services/write-a-service.md works as printed, even while the memory is full.

import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Rejection } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { transformSync } from 'esbuild'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { root } from '../support/workspace.ts'

interface Queue {
  post(task: string): void
  claim(): { readonly task: string; readonly receipt: string }
  finish(receipt: string): void
}

async function openQueue() {
  const page = readFileSync(join(root, 'docs/services/write-a-service.md'), 'utf8')
  const code = page.split(/^```(?:ts)?$/m).find((block) => block.includes("name: 'queue'")) as string

  const folder = temporaryFolder('queue')
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  writeFileSync(join(folder, 'queue.mjs'), transformSync(code, { loader: 'ts' }).code)

  const { queue } = await import(join(folder, 'queue.mjs'))
  const stage = new MachineStage(queue.machine)
  return { stage, submit: stage.submit as unknown as Queue }
}

const hasCode = (code: string) => (error: Rejection) => error.code === code

test("workers drain the queue while memory is full, and take over a dead worker's task", async () => {
  const { stage, submit } = await openQueue()

  for (const task of 'abc') submit.post(task)
  stage.setMemoryFull(true)
  throws(() => submit.post('d'), hasCode('memory-full'))
  // This worker dies, and never finishes its task.
  is(submit.claim().task, 'a')

  const work = (): string => {
    const { task, receipt } = submit.claim()
    submit.finish(receipt)
    return task
  }

  equal([work(), work()], ['b', 'c'])

  // A claim expires after 60 s, which returns its task to the queue.
  stage.advance(120_000)
  is(work(), 'a')

  stage.advance(120_000)
  throws(() => submit.claim(), hasCode('empty'))
})

test('the number of claims is limited while memory is full', async () => {
  const { stage, submit } = await openQueue()

  // Each claim needs a timer, and the guide sets `timersMax` to 1,000.
  for (let count = 0; count <= 1_000; count++) submit.post('a')
  stage.setMemoryFull(true)
  for (let count = 0; count < 1_000; count++) submit.claim()

  throws(() => submit.claim(), hasCode('too-many-timers'))
})

test.run()
