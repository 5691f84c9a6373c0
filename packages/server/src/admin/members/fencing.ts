// The route with which a cluster manager reports a fenced node (R5.22). See docs/pacemaker.md.

import { setImmediate } from 'node:timers/promises'
import { z } from 'zod'
import { allow } from '../../access/rules.ts'
import { RequestError } from '../../adapters/http/failures.ts'
import { failures, type Routes, strict } from '../../adapters/http/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'

export function fencingRoute(app: Routes, { replica }: ServiceNode): void {
  app.post(
    '/fenced',
    {
      schema: {
        summary: 'Reports that a node was switched off or reset. A false report can lose confirmed changes',
        body: strict({
          node: z.int().min(1).max(0xffff_ffff).describe('Node id'),
          atMs: z
            .int()
            .min(1)
            .describe("Time of the fencing by this node's clock, in milliseconds since 1970"),
        }),
        response: { 200: z.object({ node: z.int() }), ...failures },
      },
      ...allow('fencer', 'unrestricted'),
      audit: ['node', 'atMs'],
    },
    async ({ body: { node, atMs } }) => {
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
            `Start node ${node}. Only if it is lost for good, see \`quorate force --help\``,
        )
      return { node }
    },
  )
}
