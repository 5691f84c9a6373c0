// The tree of keys. The page loads only the open folders, so the size of the store does not matter.

import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { commandsDone, isRestricted, prefixesOf, useLast, useLoaded, usePulse } from '../../group/group.ts'
import { linkToSubject, route, show, subject } from '../../shared/address.ts'
import { Empty, Problem, RoleButton, Search } from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { number } from '../../shared/format.ts'
import { readPages } from '../../shared/paged-rows.tsx'
import { Rows } from '../../shared/rows.tsx'
import { formatHex, isBinary, toBytes } from './binary.ts'
import { type Folders, foldersOf, type KeyRow, listRows } from './key-tree.ts'

const pageSize = 500

/** Returns the rows of the tree, and the functions that change which rows it has. */
export function useKeyTree() {
  const [text, setText] = useKept('key search', '')
  const [open, setOpen] = useKept<ReadonlySet<string>>('open folders', new Set())
  /** Number of items to load, for each folder in which the user has asked for more. */
  const [limits, setLimits] = useState<ReadonlyMap<string, number>>(new Map())
  const findLimit = (folder: string): number => limits.get(folder) ?? pageSize
  const isOpen = (folder: string): boolean => open.has(folder)
  const visible = ['', ...[...open].filter((folder) => text === '' && foldersOf(folder).every(isOpen))]
  // A watch would send every change of the store with its value. A search reads all names, so it is not
  // polled.
  const pulse = usePulse()
  const revision = text === '' ? pulse : commandsDone.value
  const folders = useLoaded([text, visible, [...limits]], revision, async (_, signal): Promise<Folders> => {
    const load = async (prefix: string) => {
      const input = { prefix, text, limit: pageSize }
      const page = await readPages(({ store }) => store.query.folder, input, findLimit(prefix), signal)
      return [prefix, page] as const
    }
    return new Map(await Promise.all(visible.map(load)))
  })
  const { data, error } = useLast(folders)
  return {
    ...{ rows: data && listRows(data, isOpen), error, text, setText, isOpen, setOpen },
    showMore: (folder: string) => setLimits(new Map(limits).set(folder, findLimit(folder) + pageSize)),
  }
}

export function KeyList({ tree }: { readonly tree: ReturnType<typeof useKeyTree> }): JSX.Element {
  const { rows, text, setOpen } = tree
  const key = route.value[0] === 'keys' ? subject.value : ''
  const [cursor, setCursor] = useState<string | null>(null)
  useEffect(() => {
    setOpen((before) => new Set([...before, ...foldersOf(key)]))
    if (key !== '') setCursor(`key ${key}`)
  }, [key])
  const toggle = ({ key }: KeyRow): void =>
    setOpen(
      (before) => new Set(before.has(key) ? [...before].filter((each) => each !== key) : [...before, key]),
    )
  const folder = /^\w+ (.*\/)?/.exec(cursor ?? '')?.[1] ?? ''
  const select = (row: KeyRow, byKey: boolean): void => {
    // The row `more` moves down, and the view must not follow it.
    if (row.type === 'more') tree.showMore(row.key)
    else setCursor(idOf(row))
    if (row.type === 'key') show(linkToSubject('keys', row.key), byKey)
  }
  return (
    <>
      <div class="tools">
        <Search label="Keys whose names contain" text={text} onInput={tree.setText} />
        <RoleButton needs="client" onClick={() => show(linkToSubject('new-key', folder))}>
          New key
        </RoleButton>
      </div>
      <Problem error={tree.error} />
      {rows && (
        <Rows
          label="Keys"
          empty={
            text === '' ? (
              <Empty
                title={isRestricted.value ? 'No key has one of your prefixes' : 'The store is empty'}
                command={`quorate kv put ${prefixesOf('keys')[0] || 'app/'}size 10`}
              >
                <a href="#/new-key">Create the first key</a> here, or in a shell:
              </Empty>
            ) : (
              `No key contains “${text}”.`
            )
          }
          items={rows}
          keyOf={idOf}
          selected={cursor}
          onSelect={select}
          onToggle={toggle}
          branchOf={({ level, type, key }) => ({
            level,
            isOpen: type === 'folder' ? tree.isOpen(key) : null,
          })}
        >
          {(row) => (
            <>
              <span class="name" title={row.key}>
                {row.name}
              </span>
              <span class="value">{summarize(row)}</span>
            </>
          )}
        </Rows>
      )}
    </>
  )
}

/**
 * Distinguishes a key from a folder with the same name, and keys that differ only in bytes that are not
 * UTF-8.
 */
const idOf = (row: KeyRow): string => `${row.type} ${(row.type === 'key' && row.keyBase64) || row.key}`

function summarize(row: KeyRow): string {
  if (row.type !== 'key') return row.type === 'folder' ? number(row.count) : ''
  return isBinary(row.preview) ? formatHex(toBytes(row.preview)) : row.preview.value
}
