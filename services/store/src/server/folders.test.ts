import type { FolderItem } from '@quorate/client'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { encodeKey } from '../machine/state.ts'
import { openNodes } from './three-nodes.test-support.ts'

test('a folder lists its keys and counts its subfolders, page by page and within the permitted prefixes', async () => {
  await using group = (await openNodes()).group
  const keys = ['app', 'app/', 'app/a/1', 'app/a/2', 'app/b/1', 'app/c', 'app0', 'ä/x'].map(encodeKey)
  const value = Buffer.from(`x${'ä'.repeat(100)}`)
  const success = [...keys, '\xff/x'].map((key) => ({ type: 'put', key, value, lease: null }) as const)
  const caller = { name: 'ann', hasShare: false }
  await group.node(1).replica.submit.transact({ comparisons: [], success, failure: [], caller })

  const list = async (input: object, token?: string, cursor?: string): Promise<FolderItem[]> => {
    const response = await group.node(2).app.inject({
      method: 'POST',
      url: '/queries/store/folder',
      headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
      payload: { ...input, limit: 2, cursor },
    })

    const page = response.json().result
    return page.cursor === null ? page.items : [...page.items, ...(await list(input, token, page.cursor))]
  }
  const listNames = async (input: object, token?: string): Promise<string[]> =>
    (await list(input, token)).map((item) => (item.type === 'key' ? item.key : `${item.key} ${item.count}`))

  equal(await listNames({}), ['app', 'app/ 5', 'app0', 'ä/ 1', '\ufffd/x'])
  equal(await listNames({ prefix: 'app/' }), ['app/', 'app/a/ 2', 'app/b/ 1', 'app/c'])
  equal(await listNames({ text: 'A/' }), ['app/a/1', 'app/a/2'])

  // A preview has at most 100 bytes, and does not split a character.
  const [item] = await list({ prefix: 'app/c' })
  equal(item?.type === 'key' && item.preview, { value: `x${'ä'.repeat(49)}` })

  const token = await group.createToken('shop', {
    role: 'reader',
    prefixes: { keys: ['app/a/1', 'app/b/'] },
    allowLongerNames: true,
  })
  equal(await listNames({}, token), ['app/ 2'])
  equal(await listNames({ prefix: 'app/' }, token), ['app/a/ 1', 'app/b/ 1'])
  equal(await listNames({ text: '2' }, token), [])
})

test.run()
