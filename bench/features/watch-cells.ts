// Builds the cells that measure a watch: how much it costs to open one, and to report a change through it.

import { type Action, action, type Cell, cell, type Setting } from './feature.ts'
import type { Json } from './interfaces/api.ts'
import { readAndClose, readItems } from './interfaces/streams.ts'
import { times } from './sample-data.ts'
import type { Site } from './sites.ts'

/** A watch through one interface. */
export interface Watcher<S = Site> extends Pick<Action<unknown>, 'via' | 'covers'> {
  open(setting: Setting<S>): AsyncIterator<Json>

  /** Returns the number of items in one of the watch's values. Default: 1. */
  readonly countItems?: (value: Json) => number
}

/** The data that the watches of a feature follow. */
export interface Watched {
  /** Number of items that a new watch reports. */
  readonly initialItems: number

  /** Makes a change, which each watch reports as one item. */
  change(index: number): Promise<unknown>
}

/** Returns a cell in which a call opens a watch, reads its initial items, and closes it. */
export function openingCell<S>(
  create: (setting: Setting<S>) => Promise<Watched>,
  watcher: Watcher<S>,
): Cell<S> {
  const { via, covers, countItems } = watcher

  return cell(
    async (setting: Setting<S>) => {
      const { initialItems } = await create(setting)
      return () => ({ setting, initialItems })
    },
    action(via, covers, ({ setting, initialItems }) =>
      readAndClose(watcher.open(setting), initialItems, countItems),
    ),
  )
}

/** Returns a cell in which a call makes a change, and waits until `work` open watches have reported it. */
export function changingCell<S>(
  create: (setting: Setting<S>) => Promise<Watched>,
  watcher: Watcher<S>,
): Cell<S> {
  const { via, covers, countItems } = watcher

  return cell(
    async (setting: Setting<S>) => {
      const { initialItems, change } = await create(setting)
      const streams = times(setting.work, () => watcher.open(setting))
      const readAll = (count: number) =>
        Promise.all(streams.map((stream) => readItems(stream, count, countItems)))

      await readAll(initialItems)
      setting.defer(() => Promise.all(streams.map((stream) => stream.return?.())))
      return (index) => () => Promise.all([change(index), readAll(1)])
    },
    action(via, covers, (changeAndWait: () => Promise<unknown>) => changeAndWait()),
  )
}
