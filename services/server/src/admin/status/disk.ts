// Reports problems with a node's storage: it has no data directory, it holds archived data, or its disk is
// filling up. A full disk stops the replica, so that warning has to come early.

import { statfs } from 'node:fs/promises'
import { formatBytes } from '@quorate/client/internal'
import { cliName, phrase } from '../../service/cli-name.ts'
import type { FoundProblem } from '../../service/reports.ts'
import type { ServiceNode } from '../../service/service-node.ts'

/** A disk is nearly full if less than this fraction is free. A new snapshot needs as much as the old one. */
const freeFractionMin = 0.1

/** A disk with 10 GiB free is never nearly full, however large it is. */
const ampleFreeBytes = 10 * 2 ** 30

/**
 * Reports archived data. A replica archives its data when its state has diverged, or its group never started
 * (R5.27). Only an operator can tell whether anything was lost, so the problem persists until a reset.
 */
export function findArchiveProblems(archiveCount: number): FoundProblem[] {
  if (archiveCount === 0) return []

  const cli = cliName()
  return [
    {
      code: 'archived',
      message:
        "This node has archived its data and fetched the group's, usually because its state differed from that of the majority",
      hint:
        `On one host at a time, while all other voters are ready: run "${cli} reset --yes". ` +
        'Never reset the only voter, which would start an empty group. ' +
        `Then look at the archived data with "${cli} log DIR --archive ${archiveCount}", where DIR is the path that the reset prints`,
    },
  ]
}

/**
 * Adds a check for free disk space to the node's status.
 *
 * @param path the data directory, or `undefined` if the node has none
 */
export function watchDisk(node: Pick<ServiceNode, 'addProblems'>, path: string | undefined): void {
  if (path === undefined) {
    node.addProblems(() => [noStorageProblem()], { scope: 'node' })
    return
  }

  let latestProblems: readonly FoundProblem[] = []
  let isRefreshing = false

  const refresh = async (): Promise<void> => {
    isRefreshing = true
    latestProblems = await findSpaceProblems(path)
    isRefreshing = false
  }

  // A hung disk must not block the node, so each poll returns the previous result and starts a refresh.
  const poll = (): readonly FoundProblem[] => {
    if (!isRefreshing) void refresh()
    return latestProblems
  }

  node.addProblems(poll, { scope: 'node' })
}

function noStorageProblem(): FoundProblem {
  return {
    code: 'no-storage',
    message: 'The data is only in RAM, and this node loses it when it stops',
    hint: `Start the service with ${phrase({ cli: '--storage DIR instead of --in-memory', code: "the option 'storage'" })}`,
  }
}

/** Never rejects, because a failure to query the disk is itself reported as a problem. */
async function findSpaceProblems(path: string): Promise<FoundProblem[]> {
  try {
    const { bavail: freeBlocks, blocks: totalBlocks, bsize: blockBytes } = await statfs(path)
    const freeBytes = freeBlocks * blockBytes
    const totalBytes = totalBlocks * blockBytes
    if (freeBlocks >= freeFractionMin * totalBlocks || freeBytes >= ampleFreeBytes) return []

    const message = `The disk of ${path} has only ${formatBytes(freeBytes)} of ${formatBytes(totalBytes)} free`
    const hint =
      'Free some space, but delete nothing in the data directory. The node stops when the disk is full'
    return [{ code: 'disk-nearly-full', message, hint }]
  } catch (error) {
    const message = `The disk of ${path} cannot be checked: ${(error as Error).message}`
    const hint = 'Check that the folder exists, and see the kernel log'
    return [{ code: 'disk-unreadable', message, hint }]
  }
}
