// Warns if a node has no disk, if its disk has archived data, and before the disk is full, which stops the
// replica.

import { statfs } from 'node:fs/promises'
import { formatBytes } from '@quorate/client/internal'
import { cliName, phrase } from '../../service/cli-name.ts'
import type { FoundProblem } from '../../service/reports.ts'
import type { ServiceNode } from '../../service/service-node.ts'

/**
 * A disk is nearly full if less than this share is free. A new snapshot needs as much room as the old one.
 */
const freeShareMin = 0.1

/** With this much room, a disk is never nearly full, however large it is. */
const freeBytesEnough = 10 * 2 ** 30

const noStorage = (): FoundProblem => ({
  code: 'no-storage',
  message: 'The data is only in RAM, and this node loses it when it stops',
  hint: `Start the service with ${phrase({ cli: '--storage DIR', code: "the option 'storage'" })}`,
})

/**
 * A replica archives its data when the group's data replaces it (R5.31), or when its state has diverged. Only
 * the operator can tell whether anything is missing, so the problem lasts for as long as the archive exists.
 */
export function findArchiveProblems(archiveCount: number): FoundProblem[] {
  if (archiveCount === 0) return []
  const cli = cliName()
  return [
    {
      code: 'archived',
      message: `Confirmed changes may have been lost: this node has archived its data and fetched the group's, usually because of "${cli} force"`,
      hint:
        `On one host at a time, while all other voters are ready: stop the service, run "${cli} backup FILE --storage DIR --archive ${archiveCount}" on its data directory, ` +
        `move DIR/storage away, and start the service. Then look for lost changes with "${cli} log FILE"`,
    },
  ]
}

/** @param path the data directory; `undefined` if the node has none */
export function watchDisk(node: Pick<ServiceNode, 'addProblems'>, path: string | undefined): void {
  if (path === undefined) return void node.addProblems(() => [noStorage()], { scope: 'node' })
  let found: readonly FoundProblem[] = []
  let isLooking = false
  const look = async (): Promise<void> => {
    isLooking = true
    found = await checkDisk(path)
    isLooking = false
  }
  // A disk that hangs must not block the node. So each check returns the result of an earlier look.
  const find = (): readonly FoundProblem[] => {
    if (!isLooking) void look()
    return found
  }
  node.addProblems(find, { scope: 'node' })
}

async function checkDisk(path: string): Promise<FoundProblem[]> {
  try {
    const { bavail, blocks, bsize } = await statfs(path)
    if (bavail >= freeShareMin * blocks || bavail * bsize >= freeBytesEnough) return []
    const message = `The disk of ${path} has only ${formatBytes(bavail * bsize)} of ${formatBytes(blocks * bsize)} free`
    return [
      {
        code: 'disk-nearly-full',
        message,
        hint: 'Free some space, but delete nothing in the data directory. The node stops when the disk is full',
      },
    ]
  } catch (error) {
    const message = `The disk of ${path} cannot be checked: ${(error as Error).message}`
    return [
      {
        code: 'disk-unreadable',
        message,
        hint: 'Check that the folder exists, and see the log of the kernel',
      },
    ]
  }
}
