// The types and functions with which the files in rows/ describe features.
//
// A *fixture* creates what a cell's calls need, such as a key to delete, and is not measured. An *action* is
// the measured call through one interface. Several actions can share a fixture.

import { join } from 'node:path'
import type { Api } from './interfaces/api.ts'
import type { EtcdSite, Site } from './sites.ts'

/** `rest` stands for the hand-written HTTP routes, such as `/keys`. */
export type InterfaceName = 'embedded' | 'client' | 'http' | 'rest' | 'grpc' | 'cli' | 'process'

export interface Feature {
  readonly name: string
  readonly cells: readonly Cell[]

  /** Runs against both Quorate and etcd, and is the baseline for the other cells. */
  readonly grpc?: Cell<EtcdSite>

  /** The size of a usual call, such as the number of keys in a range. Omit it if all calls have one size. */
  readonly work?: number

  /** True if a call has to process all data, which then counts as its work rather than as unrelated. */
  readonly isAllDataWork?: boolean

  /** Number of calls in flight. Default: 32. */
  readonly callers?: number

  /** Maximum number of calls in a round, for calls that leave something behind until the cell is finished. */
  readonly callsMax?: number

  /** How long the server goes on working after it has responded. */
  readonly aftermathMs?: number
}

/** One of the sizes at which a cell is measured. */
export interface Setting<S = Site> {
  readonly site: S
  readonly work: number

  /** A prefix for names, which nothing else on this site uses. It ends with a slash. */
  readonly prefix: string

  /** Runs `cleanUp` when the cell is finished. */
  defer(cleanUp: () => unknown): void
}

/** Returns a path for a file or folder, which no other cell uses. */
export function scratchPath({ site, prefix }: Pick<Setting, 'site' | 'prefix'>): string {
  return join(site.folder, prefix.replaceAll('/', '-'))
}

/** Returns a function that creates the item for one call. It gets the number of earlier items. */
export type Fixture<Item, S = Site> = (
  setting: Setting<S>,
) => Promise<(index: number) => Item | Promise<Item>>

export interface Action<Item, S = Site> {
  readonly via: InterfaceName

  /** The operations that it calls, named as in test/bench/features.slow.test.ts. */
  readonly covers: readonly string[]

  run(item: Item, site: S): Promise<unknown>
}

export interface Cell<S = Site> extends Pick<Action<unknown>, 'via' | 'covers'> {
  /** Returns a function that prepares one call, and returns that call. */
  readonly start: (setting: Setting<S>) => Promise<(index: number) => Promise<() => Promise<unknown>>>
}

export function cell<Item, S = Site>(
  fixture: Fixture<Item, S>,
  action: Action<NoInfer<Item>, NoInfer<S>>,
): Cell<S> {
  return {
    via: action.via,
    covers: action.covers,

    async start(setting) {
      const createItem = await fixture(setting)
      return async (index) => {
        const item = await createItem(index)
        return () => action.run(item, setting.site)
      }
    },
  }
}

export function cells<Item>(
  fixture: Fixture<Item>,
  ...actions: readonly (Action<NoInfer<Item>> | readonly Action<NoInfer<Item>>[])[]
): Cell[] {
  return actions.flat().map((action) => cell(fixture, action))
}

/** Returns an action that makes the calls in `run`, which are those in `covers`. */
export function action<Item, S = Site>(
  via: InterfaceName,
  covers: string | readonly string[],
  run: (item: Item, site: S) => Promise<unknown>,
): Action<Item, S> {
  return { via, covers: [covers].flat(), run }
}

/** Returns the same action twice: over plain HTTP, and through our client's `connect`. */
export function httpAndClient<Item>(
  covers: string | readonly string[],
  run: (item: Item, api: Api, site: Site) => Promise<unknown>,
): Action<Item>[] {
  return (['http', 'client'] as const).map((via) =>
    action(via, covers, (item: Item, site: Site) => run(item, site[via], site)),
  )
}

/** Calls one operation, such as `queries/store/get`, over plain HTTP and through our client. */
export function operation<Item>(path: string, toInput: (item: Item) => unknown): Action<Item>[] {
  return httpAndClient(path, (item, api) => api.call(path, toInput(item)))
}

/** Calls one operation over plain HTTP, for features where the client has a dedicated method. */
export function http<Item>(path: string, toInput: (item: Item) => unknown): Action<Item> {
  return action('http', path, (item: Item, site: Site) => site.http.call(path, toInput(item)))
}

/** Calls a unary method of etcd, such as `KV/Range`. */
export function rpc<Item>(method: string, toRequest: (item: Item) => object): Action<Item, EtcdSite> {
  return action('grpc', method, (item: Item, { grpc }: EtcdSite) => grpc.call(method, toRequest(item)))
}

/** Runs a command of `quorate`, such as `kv get`, until it exits. */
export function cli<Item>(command: string, toArguments: (item: Item) => readonly string[]): Action<Item> {
  return action('cli', command, (item: Item, site: Site) =>
    site.cli.run([...command.split(' '), ...toArguments(item)]),
  )
}

/** Fails the benchmark if a call has not done the work that it is measured for. */
export function checkCount(actual: number, expected: number): void {
  if (actual !== expected) throw new Error(`A call has processed ${actual} items instead of ${expected}.`)
}
