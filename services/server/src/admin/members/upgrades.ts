// Commands that control when a rolling upgrade takes effect (R5.49).
//
// A group normally switches to a new version as soon as all its voters run a build that supports it. An
// operator can put that switch on hold, and release it later.

import { z } from 'zod'
import { define, onceOptions } from '../define.ts'
import { describeUpgrade } from '../status/maintenance.ts'
import { upgrade } from '../status/schemas.ts'

export const upgradeCommands = {
  holdUpgrades: define.command({
    role: 'operator',
    summary: 'Keeps the group at its version, even if all voters have a newer build',
    input: z.void(),
    result: upgrade,
    async run(_, call) {
      const { replica } = call.node
      await replica.admin.holdUpgrades(onceOptions(call))
      return describeUpgrade(replica)
    },
  }),

  releaseUpgrades: define.command({
    role: 'operator',
    summary: 'Lets the group switch once all voters have a newer build',
    input: z.void(),
    result: upgrade,
    async run(_, call) {
      const { replica } = call.node
      await replica.admin.releaseUpgrades(onceOptions(call))
      return describeUpgrade(replica)
    },
  }),
}
