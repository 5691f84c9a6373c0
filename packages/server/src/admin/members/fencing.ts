// The command with which a cluster manager reports a fenced node (R5.22). See docs/pacemaker.md.

import { setImmediate } from 'node:timers/promises'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import { strict } from '../../service/schemas.ts'
import { define, nodeid } from '../define.ts'

export const reportFenced = define.command({
  summary: 'Reports that a node was switched off or reset. A false report can lose confirmed changes',
  role: 'fencer',
  idempotent: true,
  audit: ['node', 'atMs'],
  input: strict({
    node: nodeid,
    atMs: z.int().min(1).describe("Time of the fencing by this node's clock, in milliseconds since 1970"),
  }),
  result: z.void(),
  async run({ node, atMs }, { node: { replica } }) {
    const { voters, members } = replica.status
    if (voters.policy !== 'votequorum')
      throw new RequestError(
        409,
        'wrong-policy',
        'This group has the policy majority, and needs no reports of fencing',
      )
    if (!voters.nodeids.includes(node))
      throw new RequestError(
        409,
        'no-voter',
        `Node ${node} does not vote. The voters are ${voters.nodeids.join(', ')}`,
      )
    if (atMs > Date.now())
      throw new RequestError(400, 'bad-request', 'The time of the fencing lies in the future')
    if (members.some(({ nodeid }) => nodeid === node))
      throw new RequestError(
        409,
        'in-view',
        `Node ${node} is a member. Either it runs, or Corosync has not excluded it yet`,
      )
    let isRefused = false
    const stopListening = replica.on('warning', ({ notice }) => {
      isRefused ||= notice === 'fencing-rejected'
    })
    try {
      replica.reportFenced(node, atMs)
      await setImmediate()
    } finally {
      stopListening()
    }
    if (isRefused)
      throw new RequestError(
        409,
        'outdated',
        `The report is ignored, because node ${node} may have started again since this fencing`,
      )
    const { obstacle } = replica.status
    if (obstacle?.reason === 'no-quorum' && obstacle.awaitsFencing === false)
      throw new RequestError(
        409,
        'no-witness',
        `The group cannot continue here, because node ${node} may have confirmed changes that this node lacks. ` +
          `Start node ${node}. Only if it is lost for good, see \`${cliName()} force --help\``,
      )
  },
})
