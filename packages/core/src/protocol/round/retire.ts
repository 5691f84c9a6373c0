// Takes a replica out of service once it hears that an operator has recovered its group on another node
// (../new-group.ts). The replica *retires*: it keeps running and keeps its data, because only the operator can
// know which history the clients rely on, but it never takes part in a round again. See R5.60 in
// docs/protocol/membership.md.

import { type GroupId, replaces } from '../../model/group.ts'
import { reportObstacle } from '../output.ts'
import type { State } from '../state.ts'
import { markReplaced } from '../transitions.ts'
import { dropInstall, leaveEpoch } from './view.ts'

/** Retires this replica if `other`, the group that some message names, replaces its own. */
export function retireIfReplaced(state: State, other: GroupId | null): void {
  if (other === null || !replaces(other, state.group)) return

  leaveEpoch(state)
  dropInstall(state)
  if (state.view !== null) {
    state.view.promise = null
    state.view.round = null
  }

  markReplaced(state, other.startedMs)
  reportObstacle(state, { reason: 'replaced' })
}
