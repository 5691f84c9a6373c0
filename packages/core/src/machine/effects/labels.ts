// Labels describe what a replica can do. An effect is assigned only to replicas that have all labels that it
// needs.

import { inspect } from 'node:util'
import { badOption } from '../../errors.ts'

/** Every process that performs effects sends its labels every few seconds, so they must stay small. */
const labelsMax = 200
const lengthMax = 200

/** Returns the labels sorted, without duplicates. `owner` is the subject of error messages. */
export function checkLabels(labels: unknown, owner: string): readonly string[] {
  if (!Array.isArray(labels)) badOption(`${owner}: the labels must be an array (got ${inspect(labels)})`)
  if (labels.length > labelsMax) {
    badOption(`${owner}: at most ${labelsMax} labels are allowed (got ${labels.length})`)
  }
  for (const label of labels) {
    if (typeof label !== 'string' || label === '' || label.length > lengthMax) {
      badOption(`${owner}: a label must be a string of 1 to ${lengthMax} characters (got ${inspect(label)})`)
    }
  }
  return [...new Set<string>(labels)].sort()
}
