// The routes that show and change settings.

import type { Setting } from '@quorate/client'
import { z } from 'zod'
import { allow } from '../../access/rules.ts'
import { RequestError } from '../../adapters/http/failures.ts'
import { failures, type Routes, stale, strict } from '../../adapters/http/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'

const value = z
  .union([z.number(), z.boolean(), z.string()])
  .meta({ title: 'SettingValue', description: 'The value of a setting' })

const setting = z
  .object({
    name: z
      .string()
      .describe(
        'Such as `locks.ttlMsMax`. A name that ends with `.*` stands for settings whose names the operator chooses',
      ),
    key: z.string().describe("Key in Corosync's map"),
    description: z.string(),
    isAdvanced: z.boolean().describe('True if few operators need this setting. Listings show it last'),
    type: z.enum(['integer', 'number', 'boolean', 'string']),
    scope: z.enum(['node', 'group']).describe('Whether the setting belongs to one node, or to the group'),
    node: z
      .int()
      .nullable()
      .describe('The node that the setting belongs to; `null` for a setting of the group'),
    default: value.nullable().describe('`null` if the setting has no value by default'),
    value: value
      .nullable()
      .describe(
        'The value in force; `null` if there is none, or if an upgraded node cannot read it until the group switches',
      ),
    source: z
      .enum(['default', 'command', 'file', 'map'])
      .describe(
        'Origin of the value. `command`: `quorate config set`, the web page, or an application. `file`: corosync.conf. ' +
          "`map`: Corosync's map, for example by `corosync-cmapctl`. " +
          'A setting of one node is always `default` or `map`, because the map keeps no origins',
      ),
    change: z
      .object({
        by: z.string().nullable().describe('Name of the identity; `null` if the change came from Corosync'),
        node: z.int().describe('The node on which the change was made'),
        atMs: z.number().describe('Milliseconds since 1970'),
      })
      .nullable()
      .describe('The last change of a setting of the group; `null` if none is known'),
    rejection: z
      .string()
      .nullable()
      .describe("Why the value in this node's map is not used; `null` if no value is rejected"),
  })
  .meta({ title: 'Setting', description: 'A setting of the group, or of one node' })

const params = strict({ name: z.string().max(255).describe('Name of the setting, such as http.deadlineMs') })

const querystring = strict({
  node: z.coerce
    .number()
    .int()
    .min(1)
    .optional()
    .describe('Id of the node to change. Any other node rejects the request'),
})

/** A value of Corosync's map has at most 16 KiB, and a character has up to three bytes. */
const givenText = z.string().max(4_096)

export function settingRoutes(app: Routes, node: ServiceNode): void {
  const { settings } = node
  const response = { 200: setting, ...failures }
  /** A client that fails over, or a load balancer, can deliver a request to any node. */
  const checkNode = (meant: number | undefined): void => {
    const { nodeid } = node.replica.status.self
    if (meant === undefined || meant === nodeid) return
    const message = `This change is for node ${meant}, but node ${nodeid} received it. Send it to node ${meant}`
    throw new RequestError(409, 'wrong-node', message)
  }

  app.get(
    '/settings',
    {
      schema: {
        summary: 'Lists the settings of the group and of this node',
        querystring: stale.extend({
          prefix: z.string().default('').describe('Lists only the names that start with this'),
        }),
        response: { 200: z.array(setting), ...failures },
      },
      ...allow('reader', 'unrestricted'),
    },
    ({ query: { prefix, stale } }) => {
      const list = (): Setting[] => settings.list().filter(({ name }) => name.startsWith(prefix))
      return stale ? list() : node.after(node.barrier(), list)
    },
  )

  app.get(
    '/settings/:name',
    {
      schema: { summary: 'Returns a setting', params, querystring: stale, response },
      ...allow('reader', 'unrestricted'),
    },
    async ({ params: { name }, query }) => {
      if (settings.get(name).scope === 'group' && !query.stale) await node.barrier()
      return settings.get(name)
    },
  )

  app.put(
    '/settings/:name',
    {
      schema: {
        summary: 'Changes a setting of the group, or of this node until its Corosync restarts',
        params,
        querystring,
        body: strict({
          value: z
            .union([z.number(), z.boolean(), givenText])
            .describe('The new value. A string may stand for a number, a duration, a size or a boolean'),
        }),
        response,
      },
      ...allow('operator', 'unrestricted'),
      audit: ['value'],
    },
    ({ params, query, body, identity }) => {
      checkNode(query.node)
      return settings.change(params.name, body.value, identity.name)
    },
  )

  app.delete(
    '/settings/:name',
    {
      schema: { summary: 'Restores the default of a setting', params, querystring, response },
      ...allow('operator', 'unrestricted'),
    },
    ({ params, query, identity }) => {
      checkNode(query.node)
      return settings.change(params.name, undefined, identity.name)
    },
  )
}
