// Operations that read and change settings.
//
// A setting belongs either to the group, in which case it is replicated, or to a single node, which keeps it
// in Corosync's map. A per-node setting can only be read or changed on that node.

import type { Setting, SettingValue } from '@quorate/client'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import type { Call } from '../../service/call.ts'
import { strict } from '../../service/schemas.ts'
import { define, nodeidSchema, onceOptions, readCurrent } from '../define.ts'

const settingValue = z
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
    node: z.int().nullable().describe('The node that the setting belongs to; `null` for a group setting'),
    default: settingValue.nullable().describe('`null` if the setting has no value by default'),
    value: settingValue
      .nullable()
      .describe(
        'The effective value; `null` if there is none, or if an upgraded node cannot read it until the group switches',
      ),
    source: z
      .enum(['default', 'command', 'file', 'map'])
      .describe(
        'Origin of the value. `command`: `config set` of the CLI, the web page, or an application. `file`: corosync.conf. ' +
          "`map`: Corosync's map, for example by `corosync-cmapctl`. " +
          'A per-node setting is always `default` or `map`, because the map does not track origins',
      ),
    change: z
      .object({
        by: z.string().nullable().describe('Name of the identity; `null` if the change came from Corosync'),
        node: z.int().describe('The node on which the change was made'),
        atMs: z.number().describe('Milliseconds since 1970'),
      })
      .nullable()
      .describe('The last change to a group setting; `null` if none is known'),
    rejection: z
      .string()
      .nullable()
      .describe("Why the value in this node's map is not used; `null` if no value is rejected"),
  })
  .meta({ title: 'Setting', description: 'A setting of the group, or of one node' })

const settingName = z.string().max(255).describe('Name of the setting, such as http.deadlineMs')

const changeTarget = strict({
  name: settingName,
  node: nodeidSchema.optional().describe('Id of the node to change. Any other node rejects the request'),
})

/** Corosync's map limits a value to 16 KiB, and each character can take up to three bytes. */
const stringValue = z.string().max(4_096)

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
    input: strict({ name: settingName }),
    result: setting,
    run({ name }, call) {
      const { settings } = call.node

      // A per-node setting is not replicated, so there is no need to wait for the group.
      const local = settings.get(name)
      if (local.scope === 'node') return local

      return readCurrent(call, () => settings.get(name))
    },
  }),
}

export const settingCommands = {
  setSetting: define.command({
    role: 'operator',
    summary: 'Changes a setting of the group, or of this node until its Corosync restarts',
    audit: ['name', 'value'],
    input: changeTarget.extend({
      value: z
        .union([z.number(), z.boolean(), stringValue])
        .describe('The new value. A string may stand for a number, a duration, a size or a boolean'),
    }),
    result: setting,
    run: changeSetting,
  }),

  unsetSetting: define.command({
    role: 'operator',
    summary: 'Restores the default of a setting',
    audit: ['name'],
    input: changeTarget,
    result: setting,
    run: changeSetting,
  }),
}

/** Sets a value, or restores the default if the input has no value. */
function changeSetting(
  { name, value, node: targetNodeid }: z.output<typeof changeTarget> & { readonly value?: SettingValue },
  call: Call,
): Promise<Setting> {
  const { node, identity } = call

  // A load balancer, or a client that fails over, may deliver the request to any node.
  if (targetNodeid !== undefined && targetNodeid !== node.nodeid) {
    const message = `This change is for node ${targetNodeid}, but node ${node.nodeid} received it. Send it to node ${targetNodeid}`
    throw new RequestError(409, 'wrong-node', message)
  }

  return node.settings.change(name, value, identity.name, onceOptions(call))
}
