// Schemas for the inputs and results of the cluster operations in operations.ts. Their descriptions become
// part of the API reference.

import { strict } from '@quorate/server/conventions'
import { linksMax } from '@quorate/server/internal/commands'
import { z } from 'zod'
import { nodeNamePattern } from './conf.ts'

const hex256 = z.string().regex(/^[0-9a-f]{64}$/)

const ipAddress = z
  .union([z.ipv4(), z.ipv6()], 'It must be an IP address')
  .refine((address) => address === address.toLowerCase(), 'It must be in lower case')

/** Authenticates a host that is not part of the cluster yet. */
export const joinCredentials = strict({
  proof: hex256.describe('Proves that the host has a join token of this node'),
  secret: hex256.describe('Binds the token to this host'),
})

export type JoinCredentials = z.infer<typeof joinCredentials>

export const joinRequest = strict({
  ...joinCredentials.shape,
  name: z.string().regex(nodeNamePattern),
  addresses: z.array(ipAddress).min(1).max(linksMax).describe('One for each link'),
})

/** The part of the roster that hosts exchange, which leaves out the join tokens. */
export const nodeListChanges = z.object({
  added: z.array(z.object({ nodeid: z.int(), name: z.string(), addresses: z.array(z.string()) })),
  removed: z.array(z.int()),
})

/** The result of a command that cannot complete yet. */
export const waitingResult = z.object({
  waitingFor: z.string().describe('The event that must happen first. Then send the command again'),
  runs: z.array(z.string()).optional().describe('The job runs that must finish, such as `run 7 of backup`'),
})

export const invitationResult = z.object({
  sealed: z.string().describe("Corosync's configuration and key, encrypted with the join token"),
})

export const joinResult = z.object({
  node: z.int().describe('Node id of the new host'),
  changes: nodeListChanges.describe('Changes that the node list of the invitation may lack'),
})

export const removalResult = z.object({
  voters: z.array(z.int()).describe('The voters after the removal'),
})

export const tokenInfo = z
  .object({
    id: z.string().describe('Names the token, also in the audit'),
    inviter: z.int().describe('Id of the node at which the token works'),
    expiresAtMs: z.number().describe('In milliseconds since 1970'),
    isUsed: z.boolean().describe("True if a host has fetched Corosync's key with the token"),
    node: z.int().nullable().describe('Node id of that host; null until it is in the node list'),
  })
  .meta({ title: 'JoinTokenInfo', description: 'A join token, without its secret' })

export const absentService = z
  .object({
    name: z.string().describe('Name of its CLI'),
    isVoter: z.boolean().describe("True if its group counts on this host's vote"),
  })
  .meta({ title: 'AbsentService', description: 'A service of the cluster that does not run on a host' })
