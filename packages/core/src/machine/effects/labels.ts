// Labels describe what a replica is capable of, such as `ssd` or `gpu`. An effect can require labels, and is
// then assigned only to replicas that have all of them (R14.9).

import { inspect } from 'node:util'
import { badOption } from '../../errors.ts'

// Every worker resends its labels every few seconds, so the list must stay small.
const labelsMax = 200
const labelLengthMax = 200

/**
 * Validates a list of labels, and returns it sorted and without duplicates.
 *
 * @param source where the labels come from, for error messages
 * @throws {QuorateError} `BadOption` if the list or one of its labels is invalid
 */
export function checkLabels(labels: unknown, source: string): readonly string[] {
  if (!Array.isArray(labels)) badOption(`${source}: the labels must be an array (got ${inspect(labels)})`)
  if (labels.length > labelsMax) {
    badOption(`${source}: at most ${labelsMax} labels are allowed (got ${labels.length})`)
  }

  for (const label of labels) {
    if (typeof label !== 'string' || label === '' || label.length > labelLengthMax) {
      badOption(
        `${source}: a label must be a string of 1 to ${labelLengthMax} characters (got ${inspect(label)})`,
      )
    }
  }

  return [...new Set<string>(labels)].sort()
}
