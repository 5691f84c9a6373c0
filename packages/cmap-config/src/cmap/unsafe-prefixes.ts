// Keeps trackings away from a bug of Corosync 3.1.7. When `pcs quorum unblock` sets `fatalKey`, votequorum
// sets the key again from within its own notification. The daemon then notifies all trackings of a prefix
// with freed memory, and crashes. Trackings of the exact key are notified earlier, and are safe.

import { rejectArgument } from '@quorate/corosync-ffi'
import type { CmapKeys } from '../config-map.ts'

const fatalKey = 'quorum.cancel_wait_for_all'

/** The settings of votequorum(5) and corosync-qdevice(8). */
const quorumSection: readonly CmapKeys[] = [
  ...[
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
  ].map((name) => ({ key: `quorum.${name}` })),
  { prefix: 'quorum.device.' },
]

/** Returns the trackings that stand for `keys`. Only the prefix `quorum.` needs several. */
export const splitKeys = (keys: CmapKeys): readonly CmapKeys[] =>
  keys.prefix === 'quorum.' ? quorumSection : [keys]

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
