// The read-only operations: listing and inspecting locks, validating fencing tokens, and watching changes.

import { pageFields, pageOf } from '@quorate/server'
import { reportNames, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { lockName } from '../../machine/names.ts'
import { tokenKey } from '../../machine/state.ts'
import { define } from '../define.ts'
import { lockInfo, prefix } from '../schemas.ts'
import { readTag, showLock, summarizeLock } from '../state-info.ts'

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
        (_, lock, state) => summarizeLock(state, lock),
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
      const { history } = call.node.replica
      const current = await call.read((state) => showLock(state, lock, history.id))
      if (current.tag !== seen) return current

      // The client has already seen this version, so long-poll for the next one.
      await call.until(
        (state) => readTag(state, lock, history.id),
        (tag) => tag !== seen,
      )
      return showLock(call.node.state, lock, history.id)
    },
  }),

  validate: define.query({
    summary: 'Returns whether a fencing token belongs to a current holder',
    role: 'reader',
    names: ({ lock }) => ({ locks: lock }),
    input: strict({ lock: lockName, token: z.int().min(0) }),
    result: z.boolean(),
    // Use `node.read`, which ignores `?stale`, because a stale result could validate a former holder's token.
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

      // Following `locks` is enough, because a row gets a new revision whenever its holders, waiters or
      // values change.
      return call.follow(
        ({ locks }) => locks.prefix(prefix),
        (_, lock, state) => (scope.has(lock) ? summarizeLock(state, lock) : undefined),
      )
    },
  }),

  // The web UI shows only one page of locks, and should not have to download them all to learn of a change.
  changes: define.watch({
    summary: 'Reports the names of the locks that have changed. After `null`, any lock may have changed',
    role: 'reader',
    names: 'scoped',
    input: strict({ prefix }).prefault({}),
    result: z.array(z.string()).nullable(),
    open({ prefix }, call) {
      const scope = call.scope('locks')

      function* listVisibleNames(changes: Iterable<{ key: string }>): Iterable<string> {
        for (const { key } of changes) {
          if (scope.has(key)) yield key
        }
      }

      return ({ locks }, since) => {
        const rows = locks.prefix(prefix)

        // Without an earlier state to compare with, any lock may have changed.
        if (since === null) return [null]
        return reportNames(listVisibleNames(since.changes(rows)))
      }
    },
  }),
}
