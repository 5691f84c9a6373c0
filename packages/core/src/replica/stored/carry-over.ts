// Lets a development group continue after any edit of its machine. A replica must never do this: other
// replicas, and the clients, rely on what the old code has computed. `openReplica` rejects such a change
// instead (R5.42, R13.6).

import { QuorateError } from '../../errors.ts'
import { ChunkDecoder } from '../../machine/data/chunk-decoder.ts'
import { partsOf } from '../../machine/define/combine.ts'
import type { Machine } from '../../machine/define/machine.ts'
import type { ResetSetting } from '../../machine/define/settings/schema.ts'
import { findVersion, listNames } from '../../machine/define/versions.ts'
import { hasFields } from '../../machine/history/reads/read-set.ts'
import { restoreGroupState, snapshotEncoder } from '../../machine/state/group-state.ts'
import { checkPendingWork } from '../../machine/state/migration.ts'
import { settingRecordKey } from '../../machine/state/setting-records.ts'
import type { Stored } from '../../ports/storage.ts'
import { replayAll } from './offline-tools.ts'

/**
 * Returns a snapshot of the state at the end of the stored log, which this machine accepts as its own. It
 * keeps the timers, the effects, the version, and fields that the machine lacks. New top-level fields come
 * from `initial`. A setting that somebody has set keeps its value, or else goes to `report`.
 *
 * Call it also before the edit. Otherwise the edited machine has to apply the log.
 *
 * @throws {QuorateError} `MachineChanged`, `UnknownReducer`: the machine cannot repeat the log, or lacks the
 * function of a pending timer or effect; `VersionTooNew`, `VersionTooOld`: it cannot run the stored version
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
  const decoder = new ChunkDecoder()
  decoder.add(replicated.snapshot())
  const { group, application } = restoreGroupState(machine, decoder.finish())
  const running = findVersion(machine, group.versions.machine)
  try {
    checkPendingWork(running, group.timers, group.effects)
  } catch (cause) {
    throw new QuorateError('UnknownReducer', `${(cause as Error).message.split('. ')[0]}`, { cause })
  }
  group.versions = { ...group.versions, names: listNames(running) }
  group.limits = running.limits
  const initial = running.open()
  initial.begin(running)
  const isSet = (name: string): boolean => group.metadata.encoded.has(settingRecordKey(name))
  const completed = addFields(application, initial.save(), running, isSet)
  const state = running.functions.carrySettings(completed, completed, report)
  return snapshotEncoder(machine, group, { save: () => state }).next(Number.MAX_SAFE_INTEGER).bytes
}

/** Also removes the settings that nobody has set, so that they take the edited defaults. */
function addFields(
  saved: unknown,
  initial: unknown,
  machine: Machine,
  isSet: (name: string) => boolean,
): unknown {
  if (!hasFields(saved) || !hasFields(initial)) return saved
  const state = { ...initial, ...saved }
  if (machine.settings !== null) {
    state['settings'] = Object.fromEntries(
      Object.entries(state['settings'] ?? {}).filter(([name]) => isSet(name)),
    )
  }
  for (const [name, part] of Object.entries(partsOf(machine))) {
    state[name] = addFields(state[name], initial[name], part, (setting) => isSet(`${name}.${setting}`))
  }
  return state
}
