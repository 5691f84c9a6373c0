// Operations that show, validate and follow locks.

import { pageFields, pageOf } from '@quorate/server'
import { reportNames, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { lockName } from '../../machine/names.ts'
import { tokenKey } from '../../machine/state.ts'
import { define } from '../define.ts'
import { lockInfo, prefix } from '../schemas.ts'
import { listLock, readTag, showLock } from '../state-info.ts'

export const lockQueries = {
  list: define.query({
    summary: 'Lists the locks in use, sorted by name, each with its first holders and waiters',
    role: 'reader',
    names: 'scoped',
    input: strict({ prefix, ...pageFields }).prefault({}),
    result: pageOf(lockInfo),
    run: (page, call) =>
      call.page(
        page,
        (state) => call.scope('locks').list(state.locks, page),
        (_, lock, state) => listLock(state, lock),
      ),
  }),

  get: define.query({
    summary: 'Shows the holders, waiters and values of a lock, even if nobody uses it',
    role: 'reader',
    names: ({ lock }) => ({ locks: lock }),
    waits: true,
    input: strict({
      lock: lockName,
      seen: z.string().optional().describe('Waits until the lock no longer has this tag'),
    }),
    result: lockInfo
      .extend({ tag: z.string().describe('Changes with each change of the lock') })
      .meta({ title: 'TaggedLock', description: 'A lock that is shown alone' }),
    async run({ lock, seen }, call) {
      const shown = await call.read((state) => showLock(state, lock))
      if (shown.tag !== seen) return shown
      await call.until(
        (state) => readTag(state, lock),
        (tag) => tag !== seen,
      )
      return showLock(call.node.state, lock)
    },
  }),

  validate: define.query({
    summary: 'Returns whether a fencing token belongs to a current holder',
    role: 'reader',
    names: ({ lock }) => ({ locks: lock }),
    input: strict({ lock: lockName, token: z.int().min(0) }),
    result: z.boolean(),
    // A stale result could admit a former holder.
    run: ({ lock, token }, { node }) => node.read(({ tokens }) => tokens.has(tokenKey(lock, token))),
  }),
}

export const lockWatches = {
  locks: define.watch({
    summary: 'Reports the locks in use as `list` shows them, and then their changes',
    role: 'reader',
    names: 'scoped',
    input: strict({ prefix }).prefault({}),
    result: lockInfo,
    open({ prefix }, call) {
      const scope = call.scope('locks')
      // A lock's row gets a new revision with each change of its holders, waiters or values.
      return call.follow(
        ({ locks }) => locks.prefix(prefix),
        (_, lock, state) => (scope.has(lock) ? listLock(state, lock) : undefined),
      )
    },
  }),

  // The web page shows one page of the locks, and must not download all of them to learn of a change.
  changes: define.watch({
    summary: 'Reports the names of the locks that have changed. After `null`, any lock may have changed',
    role: 'reader',
    names: 'scoped',
    input: strict({ prefix }).prefault({}),
    result: z.array(z.string()).nullable(),
    open({ prefix }, call) {
      const scope = call.scope('locks')
      function* listNames(changes: Iterable<{ key: string }>): Iterable<string> {
        for (const { key } of changes) if (scope.has(key)) yield key
      }
      return ({ locks }, since) => {
        const rows = locks.prefix(prefix)
        return since === null ? [null] : reportNames(listNames(since.changes(rows)))
      }
    },
  }),
}
