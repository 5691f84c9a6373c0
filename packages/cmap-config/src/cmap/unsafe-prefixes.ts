// Works around a crash in Corosync 3.1.7. When `pcs quorum unblock` sets `fatalKey`, votequorum sets the key
// again from within its own notification. If any client tracks a prefix of that key, the daemon then uses
// freed memory to notify it, and crashes. Tracking the exact key is safe, because such clients are notified
// earlier.

import { rejectArgument } from '@quorate/corosync-ffi'
import type { CmapKeys } from '../config-map.ts'

const fatalKey = 'quorum.cancel_wait_for_all'

/** The settings of votequorum(5). */
const votequorumSettings = [
  'allow_downscale',
  'auto_tie_breaker',
  'auto_tie_breaker_node',
  'expected_votes',
  'expected_votes_tracking',
  'last_man_standing',
  'last_man_standing_window',
  'provider',
  'two_node',
  'votes',
  'wait_for_all',
]

/** A safe replacement for the prefix `quorum.`. It includes the settings of corosync-qdevice(8). */
const quorumSection: readonly CmapKeys[] = [
  ...votequorumSettings.map((name) => ({ key: `quorum.${name}` })),
  { prefix: 'quorum.device.' },
]

/** Returns what to track in place of `keys`. Only the prefix `quorum.` has to be split up. */
export function splitKeys(keys: CmapKeys): readonly CmapKeys[] {
  return keys.prefix === 'quorum.' ? quorumSection : [keys]
}

/** @throws {CorosyncError} `CS_ERR_INVALID_PARAM`: a tracking of this prefix can crash the daemon */
export function checkPrefix(prefix: string): void {
  if (fatalKey.startsWith(prefix)) {
    rejectArgument(
      'cmap_track_add',
      `Corosync crashes at "pcs quorum unblock" if a tracked prefix covers ${fatalKey}. Track a longer prefix, or single keys`,
      prefix,
    )
  }
}
