// Reads the records and VIEW entries of the prerelease (model/prerelease.ts). Its messages stay unreadable on
// purpose, because its rounds followed other rules.

import type { GroupId } from '../model/group.ts'
import { convertGroupId, isPrerelease, type PrereleaseGroupId } from '../model/prerelease.ts'
import { type Codec, integer, list, nullable, struct } from './codec.ts'
import * as field from './fields.ts'

const prereleaseGroup: Codec<PrereleaseGroupId> = struct({
  random: integer(1),
  generation: field.ballot,
  replaced: list(field.ballot),
})

/** The group id of a VIEW entry, in either format. */
export const viewGroup: Codec<GroupId> = {
  encode: (id) => (isPrerelease(id) ? prereleaseGroup.encode(id.prerelease) : field.group.encode(id)),
  decode(raw) {
    const prerelease = prereleaseGroup.decode(raw)
    return prerelease === undefined ? field.group.decode(raw) : convertGroupId(prerelease)
  },
}

const recordFieldCount = 11
const groupPosition = 1

/**
 * Converts the raw fields of a record of the prerelease, which had the old group id and lacked the last field,
 * `replacedAtMs`. Returns `undefined` for any other value.
 */
export function convertRecordFields(fields: unknown): unknown[] | undefined {
  if (!Array.isArray(fields) || fields.length !== recordFieldCount) return undefined

  const prerelease = nullable(prereleaseGroup).decode(fields[groupPosition])
  if (prerelease === undefined) return undefined

  const group = prerelease === null ? null : field.group.encode(convertGroupId(prerelease))
  return [...fields.with(groupPosition, group), null]
}
