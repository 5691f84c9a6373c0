import type { FolderItem } from '@quorate/client'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { type Folders, listParentFolders, listRows } from './key-tree.ts'

const key = (key: string): FolderItem => ({ type: 'key', key, revision: 1, preview: { value: '' } })
const folder = (key: string): FolderItem => ({ type: 'folder', key, count: 1 })

const folders: Folders = new Map([
  ['', { items: [folder('app/'), key('top')], cursor: null }],
  ['app/', { items: [key('app/'), folder('app/db/')], cursor: 'next' }],
  ['app/db/', { items: [key('app/db/host')], cursor: null }],
])

const render = (...openFolders: readonly string[]): string[] =>
  listRows(folders, (path) => openFolders.includes(path)).map(
    ({ level, name }) => ' '.repeat(level - 1) + name,
  )

test('open folders show their items, and offer more if they are incomplete', () => {
  equal(render('app/', 'app/db/'), ['app/', ' app/', ' db/', '  host', ' Show more …', 'top'])
})

test('a closed folder hides its open subfolders', () => {
  equal(render('app/db/'), ['app/', 'top'])
})

test('`listParentFolders` lists the folders that contain a key, outermost first', () => {
  equal(listParentFolders('app/db/host'), ['app/', 'app/db/'])
  equal(listParentFolders('jobs/'), ['jobs/'])
  equal(listParentFolders('version'), [])
})

test.run()
