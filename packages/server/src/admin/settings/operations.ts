// The operations that show and change settings.

import type { Setting, SettingValue } from '@quorate/client'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import type { Call } from '../../service/call.ts'
import { strict } from '../../service/schemas.ts'
import { define, nodeid, once, readCurrent } from '../define.ts'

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
        'Origin of the value. `command`: `config set` of the CLI, the web page, or an application. `file`: corosync.conf. ' +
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

const name = z.string().max(255).describe('Name of the setting, such as http.deadlineMs')

const target = strict({
  name,
  node: nodeid.optional().describe('Id of the node to change. Any other node rejects the request'),
})

/** A value of Corosync's map has at most 16 KiB, and a character has up to three bytes. */
const givenText = z.string().max(4_096)

export const settingQueries = {
  settings: define.query({
    summary: 'Lists the settings of the group and of this node',
    role: 'reader',
    input: strict({
      prefix: z.string().default('').describe('Lists only the names that start with this'),
    }).prefault({}),
    result: z.array(setting),
    run: ({ prefix }, call) =>
      readCurrent(call, () => call.node.settings.list().filter(({ name }) => name.startsWith(prefix))),
  }),

  setting: define.query({
    summary: 'Returns a setting',
    role: 'reader',
    input: strict({ name }),
    result: setting,
    run({ name }, call) {
      const get = (): Setting => call.node.settings.get(name)
      return get().scope === 'group' ? readCurrent(call, get) : get()
    },
  }),
}

export const settingCommands = {
  setSetting: define.command({
    role: 'operator',
    summary: 'Changes a setting of the group, or of this node until its Corosync restarts',
    audit: ['name', 'value'],
    input: target.extend({
      value: z
        .union([z.number(), z.boolean(), givenText])
        .describe('The new value. A string may stand for a number, a duration, a size or a boolean'),
    }),
    result: setting,
    run: changeSetting,
  }),

  unsetSetting: define.command({
    role: 'operator',
    summary: 'Restores the default of a setting',
    audit: ['name'],
    input: target,
    result: setting,
    run: changeSetting,
  }),
}

function changeSetting(
  { name, value, node: meant }: z.output<typeof target> & { readonly value?: SettingValue },
  call: Call,
): Promise<Setting> {
  const { node, identity } = call
  if (meant === undefined || meant === node.nodeid) {
    return node.settings.change(name, value, identity.name, once(call))
  }
  // A client that fails over, or a load balancer, can deliver a request to any node.
  const message = `This change is for node ${meant}, but node ${node.nodeid} received it. Send it to node ${meant}`
  throw new RequestError(409, 'wrong-node', message)
}
