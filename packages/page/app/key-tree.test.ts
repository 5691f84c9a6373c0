import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { foldersOf, rowsOf } from './key-tree.ts'

const keys = ['app', 'app-2', 'app/db/host', 'app/db/pool', 'app/size', 'jobs/', 'jobs/a', '/x']

/** Returns each row as text: its level, its name, and for a folder the number of its keys. */
const drawn = (isOpen: (folder: string) => boolean): string[] =>
  rowsOf([...keys].sort(), isOpen).map(
    ({ level, name, folder }) => `${' '.repeat(level - 1)}${name}${folder ? ` ${folder.keys}` : ''}`,
  )

test('folders that are closed hide their keys', () => {
  equal(
    drawn(() => false),
    ['/ 1', 'app', 'app-2', 'app/ 3', 'jobs/', 'jobs/ 1'],
  )
})

test('open folders show their keys and folders', () => {
  equal(
    drawn((folder) => folder === 'app/'),
    ['/ 1', 'app', 'app-2', 'app/ 3', ' db/ 2', ' size', 'jobs/', 'jobs/ 1'],
  )
  equal(
    drawn((folder) => folder.startsWith('app/')),
    ['/ 1', 'app', 'app-2', 'app/ 3', ' db/ 2', '  host', '  pool', ' size', 'jobs/', 'jobs/ 1'],
  )
})

test('a closed folder hides the open ones in it', () => {
  equal(
    drawn((folder) => folder === 'app/db/'),
    drawn(() => false),
  )
})

test('foldersOf lists the folders that contain a key, the outermost first', () => {
  equal(foldersOf('app/db/host'), ['app/', 'app/db/'])
  for (const key of ['version', 'jobs/']) equal(foldersOf(key), [])
})

test.run()
