// The storage contract on plain files. Here, a crash only closes the storage. kill.test.ts kills processes,
// and power-loss.test.ts simulates power losses.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ContractDisk, storageContract } from '@quorate/core/contracts'
import { suite } from 'uvu'
import type { FileStorage } from './file-storage.ts'
import { openStorage } from './open-storage.ts'
import { comparableAll } from './storage.test-support.ts'

const test = suite('storage contract: plain files')

async function disk(): Promise<ContractDisk> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-storage-contract-'))
  const path = join(folder, 'replica')
  let opened: FileStorage | null = null

  const closeOpened = async () => {
    await opened?.close()
    opened = null
  }
  const open = async () => {
    await closeOpened()
    opened = await openStorage({ path })
    return opened
  }

  return {
    open,
    crash: closeOpened,
    archives: async () => {
      const archives = await (await open()).archives()
      // Reads the snapshots now, because the test looks at them after the files are deleted.
      const contents = await comparableAll(archives)
      return archives.map((archive, index) => ({ ...archive, snapshot: contents[index]?.snapshot ?? null }))
    },
    close: async () => {
      await closeOpened()
      rmSync(folder, { recursive: true })
    },
  }
}

for (const { name, run } of storageContract({ abilities: [], disk })) test(name, run)

test.run()
