// Lets a development group keep its data when its machine is edited without a new version, by rewriting the
// state as a snapshot that the edited machine accepts.
//
// A replica must never do this itself, because clients and other replicas rely on what the old code computed.
// `openReplica` rejects such an edit instead (R5.42, R13.6).

import { QuorateError } from '../../errors.ts'
import { ChunkDecoder } from '../../machine/data/chunk-decoder.ts'
import { partsOf } from '../../machine/define/combine.ts'
import type { Machine } from '../../machine/define/machine.ts'
import type { ResetSetting } from '../../machine/define/settings/schema.ts'
import { findVersion, listNames } from '../../machine/define/versions.ts'
import { hasFields } from '../../machine/history/reads/read-set.ts'
import { type GroupState, restoreGroupState, snapshotEncoder } from '../../machine/state/group-state.ts'
import { reconcilePendingWork } from '../../machine/state/migration.ts'
import { settingRecordKey } from '../../machine/state/setting-records.ts'
import type { Stored } from '../../ports/storage.ts'
import { replayAll } from './offline-tools.ts'

/**
 * Returns a snapshot of the state at the end of the stored log, adapted to `machine`.
 *
 * The snapshot keeps the timers, the effects, the version, and any fields that the machine no longer has. New
 * top-level fields get their values from `initial`. A setting that was set explicitly keeps its value if the
 * machine still accepts it, and is otherwise reset and passed to `report`.
 *
 * Call this before the edit as well as after it, so that the edited machine does not have to replay the log.
 *
 * @throws {QuorateError} `MachineChanged` or `UnknownReducer` if the machine cannot replay the log, or lacks
 * the function for a pending timer or effect
 * @throws {QuorateError} `VersionTooNew` or `VersionTooOld` if the machine cannot run the stored version
 */
export async function carryOver(
  machine: Machine,
  stored: Stored,
  report: (reset: ResetSetting) => void,
): Promise<Uint8Array> {
  const { replicated, changedAt } = await replayAll(machine, stored)
  if (changedAt !== null) {
    throw new QuorateError('MachineChanged', `entry ${changedAt} of the log now leads to another state`)
  }

  // A round trip through a snapshot gives us a copy of the state that we can modify.
  const decoder = new ChunkDecoder()
  decoder.add(replicated.snapshot())
  const { group, application } = restoreGroupState(machine, decoder.finish())

  const definition = findVersion(machine, group.versions.machine)
  adoptDefinition(group, definition)

  const wasSet = (setting: string): boolean => group.metadata.encoded.has(settingRecordKey(setting))
  const merged = mergeWithInitial(application, createInitialState(definition), definition, wasSet)
  const state = definition.functions.carrySettings(merged, merged, report)

  const encoder = snapshotEncoder(machine, group, { save: () => state })
  return encoder.next(Number.MAX_SAFE_INTEGER).bytes
}

/** Records the edited definition as the one that the group runs, if it can handle the pending work. */
function adoptDefinition(group: GroupState, definition: Machine): void {
  reconcilePendingWork(definition, group.timers, group.effects, (message) => {
    throw new QuorateError('UnknownReducer', message)
  })

  group.versions = { ...group.versions, names: listNames(definition) }
  group.limits = definition.limits
}

function createInitialState(machine: Machine): unknown {
  const instance = machine.open()
  instance.begin(machine)
  return instance.save()
}

/**
 * Adds the top-level fields that only `initial` has, and drops the settings that were never set so that they
 * pick up their edited defaults. Does the same for each part of a combined machine.
 */
function mergeWithInitial(
  saved: unknown,
  initial: unknown,
  machine: Machine,
  wasSet: (setting: string) => boolean,
): unknown {
  if (!hasFields(saved) || !hasFields(initial)) return saved
  const state = { ...initial, ...saved }

  if (machine.settings !== null) {
    const settings = Object.entries(state['settings'] ?? {})
    state['settings'] = Object.fromEntries(settings.filter(([name]) => wasSet(name)))
  }

  for (const [partName, part] of Object.entries(partsOf(machine))) {
    const wasSetInPart = (setting: string): boolean => wasSet(`${partName}.${setting}`)
    state[partName] = mergeWithInitial(state[partName], initial[partName], part, wasSetInPart)
  }

  return state
}
