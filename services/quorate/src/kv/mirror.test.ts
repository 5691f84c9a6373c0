import {
  chmodSync,
  chownSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { setEffectiveUser, setGroups } from '@quorate/test-support/switch-user'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { suite } from 'uvu'
import { equal, is, not, throws } from 'uvu/assert'
import { Mirror } from './mirror.ts'

const test = suite('mirroring keys to a folder')

function openMirror() {
  const parent = temporaryFolder('mirror')
  const root = join(parent, 'root')
  const mirror = new Mirror(root, 'app/')

  return {
    parent,
    root,
    /** Returns the paths that got no file. */
    update: (values: Record<string, string>, target = mirror) => [
      ...target.update(new Map(Object.entries(values))).rejections.keys(),
    ],
    list: (folder = root) =>
      (readdirSync(folder, { recursive: true }) as string[])
        .filter((path) => !path.includes('.quorate'))
        .sort(),
  }
}

test("a key cannot name a file outside the folder, or one of the mirror's own files", () => {
  const { parent, update, list } = openMirror()
  const hostile = [
    '../out',
    'a/../../out',
    '/out',
    'a//b',
    'a/',
    '',
    '.',
    'a\0',
    '.quorate/files.json',
    'x'.repeat(256),
  ]

  equal(update({ ...Object.fromEntries(hostile.map((path) => [path, 'x'])), '..a': 'x' }), hostile)
  equal(list(parent), ['root', 'root/..a'])
})

test('a key that collides with a folder gets its file once the folder is gone', () => {
  const { root, update, list } = openMirror()

  update({ a: 'file' })

  equal([update({ a: 'file', 'a/b/c': 'x' }), list()], [['a'], ['a', 'a/b', 'a/b/c']])
  equal([update({ a: 'file' }), readFileSync(join(root, 'a'), 'utf8')], [[], 'file'])
})

test('symbolic links are never followed, neither to write nor to delete', () => {
  const { parent, root, update } = openMirror()
  const outside = join(parent, 'outside')
  const target = join(parent, 'outside/file')
  mkdirSync(outside)
  writeFileSync(target, 'kept')
  symlinkSync(outside, join(root, 'folder'))
  symlinkSync(target, join(root, 'link'))

  equal(update({ 'folder/file': 'x', link: 'x', 'swapped/file': 'x' }), ['folder/file'])

  renameSync(join(root, 'swapped'), join(parent, 'moved'))
  symlinkSync(outside, join(root, 'swapped'))
  update({ link: 'x' })
  equal([readFileSync(target, 'utf8'), readFileSync(join(root, 'link'), 'utf8')], ['kept', 'x'])
})

test('a file is replaced atomically and keeps its permissions', () => {
  const { root, update } = openMirror()
  const file = join(root, 'secret')
  update({ secret: 'a' })
  chmodSync(file, 0o600)
  const before = statSync(file)

  update({ secret: 'b' })

  is(statSync(file).mode, before.mode)
  not.equal(statSync(file).ino, before.ino)
})

test('after a restart, the mirror deletes the files of deleted keys, and no others', () => {
  const { root, update, list } = openMirror()
  update({ 'a/gone': 'x', 'b/gone': 'x', kept: 'x' })
  writeFileSync(join(root, 'a/foreign'), '')

  const later = new Mirror(root, 'app/')
  is(later.isUnsettled, true)
  equal([update({ kept: 'x', a: 'x' }, later), list()], [['a'], ['a', 'a/foreign', 'kept']])

  later.settle()
  const last = new Mirror(root, 'app/')
  update({ kept: 'x' }, last)
  is(last.isUnsettled, false)
  throws(() => new Mirror(root, 'other/'), /follows the prefix 'app\/'/)
})

test('an update with changed paths looks at no other key or file', () => {
  const { root } = openMirror()
  const mirror = new Mirror(root, 'app/')
  const values = new Map(Array.from({ length: 50 }, (_, index) => [`a/${index}`, 'x']))
  mirror.update(values)
  rmSync(join(root, 'a/0'))

  const askedPaths = new Set<string>()
  const has = (path: string) => askedPaths.add(path) && values.has(path)
  const get = (path: string) => askedPaths.add(path) && values.get(path)
  values.set('a/1', 'y').set('b', 'y').delete('a/2')
  const { changed } = mirror.update({ has, get } as typeof values, ['a/1', 'a/2', 'b'])

  equal([changed, [...askedPaths].sort()], [3, ['a', 'a/1', 'a/2', 'b']])
  is(mirror.update(values).changed, 1, 'only a full update repairs a/0')
})

test('a new value for an existing key does not rewrite the list of all files', () => {
  const { root } = openMirror()
  const mirror = new Mirror(root, 'app/')
  const values = new Map(Object.entries({ a: 'x', b: 'x' }))
  mirror.update(values)
  mirror.settle()

  // The manifest is replaced by renaming, which would separate it from this link.
  const manifestPath = join(root, '.quorate/files.json')
  linkSync(manifestPath, `${manifestPath}.link`)

  mirror.update(values.set('a', 'y'), ['a'])
  is(new Mirror(root, 'app/').isUnsettled, true)
  mirror.settle()

  is(new Mirror(root, 'app/').isUnsettled, false)
  is(statSync(manifestPath).nlink, 2)
})

test('a folder that release 0.2.0 left unsettled stays so until it is settled', () => {
  const { root } = openMirror()
  const manifest = { prefix: 'app/', files: [], isUnsettled: true }
  writeFileSync(join(root, '.quorate/files.json'), JSON.stringify(manifest))

  is(new Mirror(root, 'app/').isUnsettled, true)
  const restarted = new Mirror(root, 'app/')
  is(restarted.isUnsettled, true)

  restarted.settle()
  is(new Mirror(root, 'app/').isUnsettled, false)
})

test('updates with changed paths give the same files, rejections and manifest as full updates', () => {
  const paths = ['a', 'a/b', 'a/b/c', 'a/d', 'e', 'a/../f']
  const values = new Map<string, string>()
  const [partial, full] = [openMirror(), openMirror()].map(({ root, list }) => {
    const mirror = new Mirror(root, 'app/')
    return (changedPaths?: readonly string[]) => {
      const { changed, rejections } = mirror.update(values, changedPaths)
      const { files } = JSON.parse(readFileSync(join(root, '.quorate/files.json'), 'utf8'))
      return { changed, rejections: [...rejections].sort(), manifest: files.sort(), files: list() }
    }
  })

  // Each bit of a number says whether a path has a key. The odd factor visits all 64 sets in a mixed order.
  for (let step = 0; step < 2 ** paths.length; step++) {
    const bits = step * 37
    const changedPaths = paths.filter((path, bit) => values.has(path) !== Boolean(bits & (1 << bit)))
    for (const path of changedPaths) {
      if (values.has(path)) values.delete(path)
      else values.set(path, `${step}`)
    }

    equal(partial?.(changedPaths), full?.())
  }
})

const isRoot = process.getuid?.() === 0
if (!isRoot) console.log("The test with other users' files is skipped. It needs root.")
const rootTest = isRoot ? test : test.skip

rootTest("a non-root user preserves a file's owner and group, or else leaves the file unchanged", () => {
  const user = 60_001
  const ownGroup = 60_002
  const other = 60_003
  const root = temporaryFolder('mirror')
  chownSync(root, user, user)

  const owners = {
    own: [user, ownGroup],
    group: [user, other],
    owner: [other, ownGroup],
    unread: [other, other],
  } as const
  for (const [name, [uid, gid]] of Object.entries(owners)) {
    writeFileSync(join(root, name), 'old', { mode: 0o640 })
    chownSync(join(root, name), uid, gid)
  }

  const groups = process.getgroups?.() ?? []
  setGroups([ownGroup])
  setEffectiveUser(user)

  try {
    const { rejections } = new Mirror(root, 'app/').update(
      new Map(Object.keys(owners).map((name) => [name, 'new'])),
    )
    equal([...rejections.keys()], ['group', 'owner', 'unread'])
  } finally {
    setEffectiveUser(0)
    setGroups(groups)
  }

  for (const [name, ids] of Object.entries(owners)) {
    const { uid, gid } = statSync(join(root, name))
    equal([uid, gid, readFileSync(join(root, name), 'utf8')], [...ids, name === 'own' ? 'new' : 'old'])
  }
})

test('an update with the same values repairs edited and deleted files, even if the whole folder is gone', () => {
  const { root, update, list } = openMirror()
  const values = { a: '1', 'b/c': '2' }

  for (const damage of [
    () => writeFileSync(join(root, 'a'), 'x'),
    () => rmSync(join(root, 'b/c')),
    () => rmSync(root, { recursive: true }),
  ]) {
    update(values)
    damage()
    update(values)

    equal([list(), readFileSync(join(root, 'a'), 'utf8')], [['a', 'b', 'b/c'], '1'])
  }

  update({})
  equal(list(), [])
})

test.run()
