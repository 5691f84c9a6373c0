// A virtualized list or tree. All rows have the same height, and only those in or near the viewport are
// rendered. A tree is passed as a flat list of its expanded rows. The arrow keys move the selection, and open
// or close branches.

import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'

export interface RowsProps<Item> {
  readonly label: string
  readonly items: readonly Item[]

  /** Key of the selected item. */
  readonly selected: string | null

  /** The column headings. */
  readonly head?: ComponentChildren

  /** Shown if there are no items. */
  readonly empty: ComponentChildren

  keyOf(item: Item): string
  children(item: Item): ComponentChildren
  onSelect(item: Item, source: { readonly byKeyboard: boolean }): void

  /** Returns the level of a row in the tree, and whether the row is open. Omit it for a flat list. */
  branchOf?(item: Item): Branch

  onToggle?(item: Item): void

  /**
   * True if the visible rows must stay in place when rows are added above them. By default, a list that is
   * scrolled to its top shows the added rows.
   */
  readonly isSteady?: boolean

  /** Called when the last rows scroll into view. */
  readonly onEnd?: (() => void) | undefined
}

interface Branch {
  /** The outermost rows have level 1. */
  readonly level: number

  /** `null` for a leaf. */
  readonly isOpen: boolean | null
}

/** Fingers need more room than a mouse. */
const rowHeight = matchMedia('(pointer: coarse)').matches ? 40 : 28

/** Number of extra rows to render above and below the viewport. */
const overscanRows = 10

/** The viewport that is assumed until the element has been measured. */
const initialViewport = { top: 0, height: 800 }

type ScrollerRef = { readonly current: HTMLDivElement | null }

export function Rows<Item>(props: RowsProps<Item>): JSX.Element {
  if (props.items.length === 0) return <div class="empty">{props.empty}</div>

  return (
    <>
      {props.head && (
        <div class="head" aria-hidden="true">
          {props.head}
        </div>
      )}
      <VirtualRows {...props} />
    </>
  )
}

function VirtualRows<Item>(props: RowsProps<Item>): JSX.Element {
  const { label, items, selected, keyOf, branchOf, onSelect, onToggle, onEnd } = props
  const id = useId()
  const scroller = useRef<HTMLDivElement>(null)
  const { top, height, measure } = useViewport(scroller)

  const startIndex = Math.max(0, Math.floor(top / rowHeight) - overscanRows)
  const endIndex = Math.min(items.length, Math.ceil((top + height) / rowHeight) + overscanRows)
  const isAtEnd = endIndex === items.length
  const selectedIndex = selected === null ? -1 : items.findIndex((item) => keyOf(item) === selected)
  const hasSelection = selectedIndex >= 0

  useScrollAnchor(scroller, top, props)

  useEffect(() => {
    if (isAtEnd) onEnd?.()
  }, [isAtEnd, items.length])

  useEffect(() => {
    if (hasSelection) scrollToRow(scroller.current as HTMLDivElement, selectedIndex)
  }, [selected, hasSelection])

  const onKeyDown = (event: KeyboardEvent): void => {
    // Leave browser shortcuts such as Alt+Left alone.
    if (event.ctrlKey || event.metaKey || event.altKey) return

    const rowsPerPage = Math.floor(height / rowHeight)
    const action = findKeyAction(event.key, selectedIndex, rowsPerPage, props)
    if (action === null) return

    event.preventDefault()
    const item = items[action === 'toggle' ? selectedIndex : action]
    if (item === undefined) return

    if (action === 'toggle') {
      onToggle?.(item)
    } else {
      onSelect(item, { byKeyboard: true })
    }
  }

  const renderRow = (item: Item, index: number): JSX.Element => {
    const branch = branchOf?.(item)

    return (
      // biome-ignore lint/a11y/useKeyWithClickEvents: the list has the focus, and handles its keys
      // biome-ignore lint/a11y/useFocusableInteractive: as above; see aria-activedescendant
      <div
        key={keyOf(item)}
        id={`${id}-${index}`}
        class="row"
        role="option"
        {...(branch
          ? { role: 'treeitem', 'aria-level': branch.level, 'aria-expanded': branch.isOpen ?? undefined }
          : { 'aria-setsize': items.length, 'aria-posinset': index + 1 })}
        aria-selected={index === selectedIndex}
        style={{ top: `${index * rowHeight}px`, '--level': branch?.level ?? 1 }}
        onClick={() => {
          if (branch && branch.isOpen !== null) onToggle?.(item)
          onSelect(item, { byKeyboard: false })
        }}
      >
        {props.children(item)}
      </div>
    )
  }

  return (
    <div
      ref={scroller}
      class="rows"
      role="listbox"
      {...(branchOf && { role: 'tree' })}
      aria-label={label}
      aria-activedescendant={hasSelection ? `${id}-${selectedIndex}` : undefined}
      tabIndex={0}
      style={{ '--row-height': `${rowHeight}px` }}
      onKeyDown={onKeyDown}
      onScroll={({ currentTarget }) => measure(currentTarget)}
    >
      <div style={{ height: `${items.length * rowHeight}px` }} role="presentation">
        {items.slice(startIndex, endIndex).map((item, offset) => renderRow(item, startIndex + offset))}
      </div>
    </div>
  )
}

/** Tracks the visible area, in pixels. Resizing is detected here, but the caller must `measure` on scroll. */
function useViewport(scroller: ScrollerRef) {
  const [{ top, height }, setViewport] = useState(initialViewport)

  const measure = (element: HTMLElement): void => {
    setViewport({ top: element.scrollTop, height: element.clientHeight })
  }

  useLayoutEffect(() => {
    const element = scroller.current as HTMLDivElement
    const observer = new ResizeObserver(() => measure(element))
    observer.observe(element)
    return () => observer.disconnect()
  }, [])

  return { top, height, measure }
}

/** Scrolls just far enough to make a row fully visible. */
function scrollToRow(element: HTMLElement, index: number): void {
  const scrollTopMax = index * rowHeight
  const scrollTopMin = (index + 1) * rowHeight - element.clientHeight

  if (element.scrollTop > scrollTopMax) element.scrollTop = scrollTopMax
  if (element.scrollTop < scrollTopMin) element.scrollTop = scrollTopMin
}

/**
 * Keeps the visible rows in place when rows are added above them. The topmost visible row serves as the
 * anchor: if its index changes, the list scrolls by the same distance.
 */
function useScrollAnchor<Item>(
  scroller: ScrollerRef,
  top: number,
  { items, keyOf, isSteady = false }: RowsProps<Item>,
): void {
  const anchorKey = useRef<string | null>(null)
  const topIndex = Math.floor(top / rowHeight)
  const isAtTop = top === 0

  // This effect must come first, because the next one replaces the anchor.
  useLayoutEffect(() => {
    if (anchorKey.current === null) return

    const anchorIndex = items.findIndex((item) => keyOf(item) === anchorKey.current)
    if (anchorIndex >= 0 && anchorIndex !== topIndex && scroller.current !== null) {
      scroller.current.scrollTop += (anchorIndex - topIndex) * rowHeight
    }
  }, [items])

  useLayoutEffect(() => {
    const item = items[topIndex]
    const revealsNewRows = isAtTop && !isSteady
    anchorKey.current = revealsNewRows || item === undefined ? null : keyOf(item)
  }, [items, topIndex, isAtTop, isSteady])
}

/** The index of the row to select, `toggle` to open or close the selected row, or `null` to do nothing. */
type KeyAction = number | 'toggle' | null

function findKeyAction<Item>(
  pressedKey: string,
  selectedIndex: number,
  rowsPerPage: number,
  props: RowsProps<Item>,
): KeyAction {
  const lastIndex = props.items.length - 1
  const targets: Readonly<Record<string, number>> = {
    ArrowDown: selectedIndex + 1,
    ArrowUp: selectedIndex - 1,
    PageDown: selectedIndex + rowsPerPage,
    PageUp: selectedIndex - rowsPerPage,
    Home: 0,
    End: lastIndex,
  }

  const target = targets[pressedKey]
  if (target === undefined) return findTreeAction(pressedKey, selectedIndex, props)
  return Math.max(0, Math.min(target, lastIndex))
}

function findTreeAction<Item>(
  pressedKey: string,
  selectedIndex: number,
  { items, branchOf }: RowsProps<Item>,
): KeyAction {
  const item = items[selectedIndex]
  if (item === undefined || branchOf === undefined) return null

  const { level, isOpen } = branchOf(item)
  if (pressedKey === 'ArrowLeft') {
    if (isOpen) return 'toggle'

    const parentIndex = items.slice(0, selectedIndex).findLastIndex((other) => branchOf(other).level < level)
    return parentIndex < 0 ? null : parentIndex
  }

  if (isOpen === null) return null
  if (pressedKey === 'Enter' || pressedKey === ' ') return 'toggle'
  if (pressedKey === 'ArrowRight') return isOpen ? selectedIndex + 1 : 'toggle'
  return null
}
