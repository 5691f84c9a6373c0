// The tree of keys. The page loads only the open folders, so the size of the store does not matter.

import type { ServiceError } from '@quorate/client'
import { formatHex } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { allowedPrefixes, isRestricted } from '../../group/group.ts'
import {
  completedCommands,
  leaseRefreshKey,
  useLastData,
  useLoader,
  usePollRefreshKey,
} from '../../group/hooks.ts'
import { linkToSubject, navigate, route, subject } from '../../shared/address.ts'
import { EmptyState, ErrorMessage, RoleButton, SearchField } from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import { formatNumber } from '../../shared/format.ts'
import { readPages } from '../../shared/paged-rows.tsx'
import { Rows, type RowsProps } from '../../shared/rows.tsx'
import { isBinary, toBytes } from './binary.ts'
import { type Folders, type KeyRow, listParentFolders, listRows, rootFolder } from './key-tree.ts'

const pageSize = 500

interface KeyTree {
  /** The visible rows; `undefined` until the first response arrives. */
  readonly rows: readonly KeyRow[] | undefined

  readonly error: ServiceError | undefined
  readonly search: string
  setSearch(search: string): void
  isOpen(folder: string): boolean
  toggle(folder: string): void

  /** Opens all folders that contain the key. */
  reveal(key: string): void

  /** Loads another page of the folder's items. */
  showMore(folder: string): void
}

/** The number of items to load, for each folder in which the user asked for more than one page. */
type Limits = ReadonlyMap<string, number>

export function useKeyTree(): KeyTree {
  const [search, setSearch] = useRetainedState('key search', '')
  const [openFolders, setOpenFolders] = useRetainedState<ReadonlySet<string>>('open folders', new Set())
  const [limits, setLimits] = useState<Limits>(new Map())

  const isOpen = (folder: string): boolean => openFolders.has(folder)
  const isExpanded = (folder: string): boolean => search === '' && listParentFolders(folder).every(isOpen)
  const visibleFolders = [rootFolder, ...[...openFolders].filter(isExpanded)]

  // The tree is polled, because a watch would send every change in the store along with its value. A search
  // reads all names, so it is repeated less often.
  const pollKey = usePollRefreshKey()
  const refreshKey = search === '' ? pollKey : completedCommands.value + leaseRefreshKey.value
  const response = useLoader([search, visibleFolders, [...limits]], refreshKey, (_, signal) =>
    loadFolders(visibleFolders, search, limits, signal),
  )

  const { data, error } = useLastData(response)

  return {
    rows: data && listRows(data, isOpen),
    error,
    search,
    setSearch,
    isOpen,
    toggle: (folder) => setOpenFolders((previous) => withToggled(previous, folder)),
    reveal: (key) => setOpenFolders((previous) => new Set([...previous, ...listParentFolders(key)])),
    showMore: (folder) => setLimits(new Map(limits).set(folder, findLimit(limits, folder) + pageSize)),
  }
}

function findLimit(limits: Limits, folder: string): number {
  return limits.get(folder) ?? pageSize
}

async function loadFolders(
  folders: readonly string[],
  search: string,
  limits: Limits,
  signal: AbortSignal,
): Promise<Folders> {
  const entries = folders.map(async (folder) => {
    const input = { prefix: folder, text: search, limit: pageSize }
    const page = await readPages(({ store }) => store.query.folder, input, findLimit(limits, folder), signal)
    return [folder, page] as const
  })
  return new Map(await Promise.all(entries))
}

function withToggled(folders: ReadonlySet<string>, folder: string): ReadonlySet<string> {
  if (folders.has(folder)) return new Set([...folders].filter((other) => other !== folder))
  return new Set([...folders, folder])
}

export function KeyList({ tree }: { readonly tree: KeyTree }): JSX.Element {
  const { rows, search } = tree
  const linkedKey = route.value[0] === 'keys' ? subject.value : ''

  // The selection is separate from the address, because a folder can be selected but has no address.
  const [selectedId, setSelectedId] = useState<string | null>(null)
  const selectedFolder = selectedId === null ? rootFolder : parseFolder(selectedId)

  useEffect(() => {
    tree.reveal(linkedKey)
    if (linkedKey !== '') setSelectedId(`key ${linkedKey}`)
  }, [linkedKey])

  const select: RowsProps<KeyRow>['onSelect'] = (row, { byKeyboard }) => {
    if (row.type === 'more') {
      // This row stays unselected, because it moves down and the view must not follow it.
      tree.showMore(row.key)
      return
    }

    setSelectedId(toRowId(row))
    if (row.type === 'key') navigate(linkToSubject('keys', row.key), { replace: byKeyboard })
  }

  return (
    <>
      <div class="tools">
        <SearchField label="Keys whose names contain" text={search} onInput={tree.setSearch} />
        <RoleButton needs="client" onClick={() => navigate(linkToSubject('new-key', selectedFolder))}>
          New key
        </RoleButton>
      </div>
      <ErrorMessage error={tree.error} />
      {rows && (
        <Rows
          label="Keys"
          empty={
            search === '' ? (
              <EmptyState
                title={isRestricted.value ? 'No key has one of your prefixes' : 'The store is empty'}
                command={`quorate kv put ${allowedPrefixes('keys')[0] || 'app/'}size 10`}
              >
                <a href="#/new-key">Create the first key</a> here, or in a shell:
              </EmptyState>
            ) : (
              `No key contains “${search}”.`
            )
          }
          items={rows}
          keyOf={toRowId}
          selected={selectedId}
          onSelect={select}
          onToggle={(row) => tree.toggle(row.key)}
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
 * Returns `TYPE NAME`, which tells a key from a folder with the same name, and tells apart keys that differ
 * only in bytes that are not valid UTF-8.
 */
function toRowId(row: KeyRow): string {
  const name = row.type === 'key' && row.keyBase64 ? row.keyBase64 : row.key
  return `${row.type} ${name}`
}

/** Extracts the name in a row ID up to its last slash. */
function parseFolder(rowId: string): string {
  return /^\w+ (.*\/)?/.exec(rowId)?.[1] ?? rootFolder
}

function summarize(row: KeyRow): string {
  if (row.type === 'folder') return formatNumber(row.count)
  if (row.type !== 'key') return ''
  return isBinary(row.preview) ? formatHex(toBytes(row.preview)) : row.preview.value
}
