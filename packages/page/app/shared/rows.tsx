// A list or tree of any length, which draws only the rows in sight. The arrow keys select a row, and open or
// close a branch.

import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'

export interface RowsProps<Item> {
  readonly label: string
  readonly items: readonly Item[]
  readonly selected: string | null
  /** Headings of the columns. */
  readonly head?: ComponentChildren
  /** Shown if there are no items. */
  readonly empty: ComponentChildren
  keyOf(item: Item): string
  children(item: Item): ComponentChildren
  /** @param byKey true if a key selected the item, and false if a click did */
  onSelect(item: Item, byKey: boolean): void
  /** Returns the level of a row in the tree, and whether the row is open. Lists have no `branchOf`. */
  branchOf?(item: Item): Branch
  onToggle?(item: Item): void
  /**
   * True if the visible rows must stay in place when rows are added above them. By default, a list that is
   * scrolled to its top shows the added rows.
   */
  readonly isSteady?: boolean
  /** Called when the last rows come into sight. */
  readonly onEnd?: (() => void) | undefined
}

interface Branch {
  /** The outermost rows have level 1. */
  readonly level: number
  /** `null` if this row cannot have children in the tree. */
  readonly isOpen: boolean | null
}

/** Fingers need more room than a mouse. */
const rowHeight = matchMedia('(pointer: coarse)').matches ? 40 : 28
/** Number of hidden rows to draw above and below the visible rows. */
const margin = 10

export function Rows<Item>(props: RowsProps<Item>): JSX.Element {
  if (props.items.length === 0) return <div class="empty">{props.empty}</div>
  return (
    <>
      {props.head && (
        <div class="head" aria-hidden="true">
          {props.head}
        </div>
      )}
      <FilledRows {...props} />
    </>
  )
}

function FilledRows<Item>(props: RowsProps<Item>): JSX.Element {
  const { label, items, selected, keyOf, branchOf, onSelect, onToggle, onEnd, isSteady = false } = props
  const id = useId()
  const box = useRef<HTMLDivElement>(null)
  const [{ top, height }, setSight] = useState({ top: 0, height: 800 })
  const first = Math.max(0, Math.floor(top / rowHeight) - margin)
  const last = Math.min(items.length, Math.ceil((top + height) / rowHeight) + margin)
  const place = selected === null ? -1 : items.findIndex((item) => keyOf(item) === selected)

  useLayoutEffect(() => {
    const element = box.current as HTMLDivElement
    const measure = (): void => setSight({ top: element.scrollTop, height: element.clientHeight })
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    return () => observer.disconnect()
  }, [])

  useSteadySight(box, items, keyOf, top, isSteady)

  useEffect(() => {
    if (last === items.length) onEnd?.()
  }, [last === items.length, items.length])

  useEffect(() => {
    const element = box.current as HTMLDivElement
    const above = place * rowHeight
    const below = (place + 1) * rowHeight - element.clientHeight
    if (place < 0) return
    if (element.scrollTop > above) element.scrollTop = above
    if (element.scrollTop < below) element.scrollTop = below
  }, [selected, place < 0])

  const onKeyDown = (event: KeyboardEvent): void => {
    // Leave shortcuts of the browser alone, such as Alt+Left.
    if (event.ctrlKey || event.metaKey || event.altKey) return
    const to = destination(event.key, place, items, branchOf, Math.floor(height / rowHeight))
    if (to === null) return
    event.preventDefault()
    const item = items[to === 'toggle' ? place : to]
    if (item === undefined) return
    if (to === 'toggle') onToggle?.(item)
    else onSelect(item, true)
  }

  return (
    <div
      ref={box}
      class="rows"
      role="listbox"
      {...(branchOf && { role: 'tree' })}
      aria-label={label}
      aria-activedescendant={place < 0 ? undefined : `${id}-${place}`}
      tabIndex={0}
      style={{ '--row-height': `${rowHeight}px` }}
      onKeyDown={onKeyDown}
      onScroll={({ currentTarget }) =>
        setSight({ top: currentTarget.scrollTop, height: currentTarget.clientHeight })
      }
    >
      <div style={{ height: `${items.length * rowHeight}px` }} role="presentation">
        {items.slice(first, last).map((item, offset) => {
          const at = first + offset
          const branch = branchOf?.(item)
          return (
            // biome-ignore lint/a11y/useKeyWithClickEvents: the list has the focus, and handles its keys
            // biome-ignore lint/a11y/useFocusableInteractive: as above; see aria-activedescendant
            <div
              key={keyOf(item)}
              id={`${id}-${at}`}
              class="row"
              role="option"
              {...(branch
                ? {
                    role: 'treeitem',
                    'aria-level': branch.level,
                    'aria-expanded': branch.isOpen ?? undefined,
                  }
                : { 'aria-setsize': items.length, 'aria-posinset': at + 1 })}
              aria-selected={at === place}
              style={{ top: `${at * rowHeight}px`, '--level': branch?.level ?? 1 }}
              onClick={() => {
                if (branch && branch.isOpen !== null) onToggle?.(item)
                onSelect(item, false)
              }}
            >
              {props.children(item)}
            </div>
          )
        })}
      </div>
    </div>
  )
}

/** Prevents the visible rows from moving when rows are added above them. */
function useSteadySight<Item>(
  box: { readonly current: HTMLDivElement | null },
  items: readonly Item[],
  keyOf: (item: Item) => string,
  top: number,
  isSteady: boolean,
): void {
  const anchor = useRef<string | null>(null)
  const place = Math.floor(top / rowHeight)
  useLayoutEffect(() => {
    const now = anchor.current === null ? -1 : items.findIndex((item) => keyOf(item) === anchor.current)
    if (now >= 0 && now !== place && box.current !== null) box.current.scrollTop += (now - place) * rowHeight
  }, [items])
  useLayoutEffect(() => {
    const item = items[place]
    anchor.current = (top === 0 && !isSteady) || item === undefined ? null : keyOf(item)
  }, [items, place, top === 0, isSteady])
}

/**
 * Returns the row that a key selects. Returns 'toggle' if the key opens or closes the current row, and `null`
 * if the key does nothing.
 */
function destination<Item>(
  key: string,
  place: number,
  items: readonly Item[],
  branchOf: ((item: Item) => Branch) | undefined,
  page: number,
): number | 'toggle' | null {
  const end = items.length - 1
  const steps: Readonly<Record<string, number>> = {
    ArrowDown: place + 1,
    ArrowUp: place - 1,
    PageDown: place + page,
    PageUp: place - page,
    Home: 0,
    End: end,
  }
  const step = steps[key]
  if (step !== undefined) return Math.max(0, Math.min(step, end))
  const item = items[place]
  if (item === undefined || branchOf === undefined) return null
  const { level, isOpen } = branchOf(item)
  if (key === 'Enter' || key === ' ') return isOpen === null ? null : 'toggle'
  if (key === 'ArrowRight') return isOpen === null ? null : isOpen ? place + 1 : 'toggle'
  if (key !== 'ArrowLeft') return null
  if (isOpen) return 'toggle'
  const parent = items.slice(0, place).findLastIndex((other) => branchOf(other).level < level)
  return parent < 0 ? null : parent
}
