// The operations that hold and release the switch of an upgrade (R5.49).

import { z } from 'zod'
import { define, operatorCommand } from '../define.ts'
import { showUpgrade } from '../status/maintenance.ts'
import { upgrade } from '../status/schemas.ts'

const defineCommand = (method: 'holdUpgrades' | 'releaseUpgrades', summary: string) =>
  define.command({
    ...operatorCommand,
    summary,
    input: z.void(),
    result: upgrade,
    async run(_, { node }) {
      await node.replica[method]({ deadlineMs: node.limits.deadlineMs })
      return showUpgrade(node.replica)
    },
  })

export const upgradeCommands = {
  holdUpgrades: defineCommand(
    'holdUpgrades',
    'Keeps the group at its version, even if all voters have a newer build',
  ),
  releaseUpgrades: defineCommand(
    'releaseUpgrades',
    'Lets the group switch once all voters have a newer build',
  ),
}
