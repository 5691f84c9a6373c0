// I9: in the committed log, the voters change only through a joint epoch.

import {
  compareBallots,
  type EntryBody,
  sameNodes,
  sameVoters,
  type VoterSet,
} from '@quorate/core/internal/simulation'
import { Violation } from '../violation.ts'

type View = Extract<EntryBody, { type: 'view' }>

/** Checks the VIEW entries of one generation. */
export class VoterSets {
  #last: View | undefined

  /** Called when an entry is committed for the first time. */
  committed(index: number, body: EntryBody): void {
    if (body.type !== 'view') return
    const last = this.#last
    this.#last = body
    // A forced round may install any voters.
    if (last === undefined || compareBallots(last.group.generation, body.group.generation) !== 0) return
    if (mayFollow(last.voters, body.voters)) return
    const [before, after] = [last, body].map(({ voters }) => JSON.stringify(voters))
    throw new Violation('I9', `the voters change from ${before} to ${after} at index ${index}`)
  }
}

function mayFollow(before: VoterSet, after: VoterSet): boolean {
  if (before.next === undefined) return sameNodes(before.nodeids, after.nodeids)
  return after.next === undefined ? sameNodes(before.next, after.nodeids) : sameVoters(before, after)
}
