// The operations that hold and release the switch of an upgrade (R5.49).

import { z } from 'zod'
import { define, once } from '../define.ts'
import { showUpgrade } from '../status/maintenance.ts'
import { upgrade } from '../status/schemas.ts'

const defineCommand = (method: 'holdUpgrades' | 'releaseUpgrades', summary: string) =>
  define.command({
    role: 'operator',
    summary,
    input: z.void(),
    result: upgrade,
    async run(_, call) {
      const { node } = call
      await node.replica.admin[method](once(call))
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
