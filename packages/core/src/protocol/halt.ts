// A replica halts while it knows that the voters' states differ, and that none of them has a majority
// (R13.9). Any result may then be wrong, so it rejects commands (commands.ts) and reads (reads.ts), and
// proposes no ticks (time.ts). It still takes part in rounds and commits entries, because a repair needs both.
// For the same reason, an operator's commands and reads can be *exempt*.
//
// digests.ts compares the states, and so starts and ends the halt. The record keeps it across restarts.

import type { State } from './state.ts'

export function isHalted({ digests }: State): boolean {
  return digests.halt !== null
}
