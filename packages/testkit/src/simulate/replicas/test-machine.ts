// The state machine that the protocol simulation replicates. It uses every feature of the replicated state,
// and comes in three versions, so that runs can play upgrades. It emits events that tell the simulator what
// it applied.

import type { Context } from '@quorate/core'
import { defineMachine, type Machine } from '@quorate/core/internal/simulation'
import type { LeaveReason } from '@quorate/core/ports'
import type { CommandId } from './invariants/responses.ts'
import { applyRemote, type RemoteCommand, type RemoteState } from './remote-clients.ts'
import { type Skewable, skew } from './skew.ts'

export interface WriteResult {
  /** The log index at which the command was applied. */
  readonly index: number
}

export type MachineEvent =
  /** A write was applied, or the timer that it set has fired. */
  | { readonly what: 'command' | 'timer'; readonly name: CommandId }
  /** A lease has expired. */
  | { readonly what: 'expiry'; readonly key: string }
  /** A remote client's command was applied twice or out of order. */
  | { readonly what: 'repeated'; readonly key: string }

interface TestState extends Skewable {
  /** Number of writes applied. */
  count: number

  /** A hash of all writes, which depends on their order. */
  mix: number

  timers: number
  joined: number
  left: Record<LeaveReason, number>
  migrations: number
  remote: RemoteState
}

const newestVersion = 3
const timerDelayMs = 50
const unmigratableOneIn = 3

/** These limits are low enough for runs to reach them. */
const limits = { sessionTimeoutMs: 1500, sessionsMax: 8, openCommandsMax: 3 }

export const testMachine: Machine = defineVersion(newestVersion)

function defineVersion(version: number): Machine<TestState> {
  const previous = version > 1 ? defineVersion(version - 1) : undefined

  // Each version hashes differently, so a replica diverges if it applies an entry with the wrong version.
  const hashMultiplier = 29 + 2 * version

  function write(state: TestState, id: CommandId, context: Context): WriteResult {
    state.count += 1
    state.mix = (Math.imul(state.mix ^ id.origin, hashMultiplier) + id.place) | 0
    context.emit({ what: 'command', name: id })
    return { index: context.index }
  }

  return defineMachine({
    name: 'tests',
    version,
    previous,
    initial: createInitialState,
    limits: { ...limits, openCommandsMax: limits.openCommandsMax + version },
    ...(previous && { migrate: (old: TestState) => migrate(old, previous.version) }),

    onMembership(state, { joined, left }) {
      state.joined += joined.length
      for (const { reason } of left) state.left[reason] += 1
    },

    timers: {
      expire: (_state, key: string, context) => context.emit({ what: 'expiry', key }),

      agree(state) {
        delete state.skew
      },

      fired(state, id: CommandId, context) {
        state.timers += 1
        context.emit({ what: 'timer', name: id })
      },
    },

    reducers: {
      write,
      remote: (state, command: RemoteCommand, context) => applyRemote(state.remote, command, context),

      lease(_state, { key, ttlMs }: { key: string; ttlMs: number }, context) {
        context.schedule(key, { ttlMs }, 'expire', key)
        return context.timeOfDay
      },

      /** Gives every replica another state, until an entry fires the timer. */
      differ(state, afterMs: number, context) {
        skew(state)
        context.schedule('agree', { afterMs }, 'agree')
      },

      /** A write that also sets a timer. */
      later(state, id: CommandId, context) {
        context.schedule(`${id.origin}.${id.place}`, { afterMs: timerDelayMs }, 'fired', id)
        return write(state, id, context)
      },
    },
  })
}

function createInitialState(): TestState {
  return {
    count: 0,
    mix: 0,
    timers: 0,
    joined: 0,
    left: { left: 0, 'process-died': 0, 'node-lost': 0 },
    migrations: 0,
    remote: {},
  }
}

function migrate(old: TestState, oldVersion: number): TestState {
  // Failure depends on the number of writes, so a single write can make a state impossible to migrate.
  if (old.count % unmigratableOneIn === 1) throw new Error('This state cannot be migrated')

  return { ...old, migrations: old.migrations + 1, mix: old.mix ^ oldVersion }
}
