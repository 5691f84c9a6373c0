// The certificate authority of a group. It is a record of the replicas' metadata, so each node can certify itself.

import type { Replica } from '@quorate/core'
import type { Certified } from './certificates.ts'

const recordKey = 'tls/authority'

type Host = Pick<Replica, 'metadata'>

/** Returns the authority as this replica knows it; `undefined` if TLS is not enabled. */
export const findAuthority = ({ metadata }: Host): Certified | undefined =>
  metadata.records.get(recordKey) as Certified | undefined

/** Creates the authority unless the group has one. Returns the group's authority. */
export async function ensureAuthority({ metadata }: Host, deadlineMs: number): Promise<Certified> {
  const created = await (await loadCertificates()).createAuthority()
  return metadata.update(recordKey, (old) => (old ?? created) as Certified, { deadlineMs })
}

export const deleteAuthority = ({ metadata }: Host, deadlineMs: number): Promise<undefined> =>
  metadata.update(recordKey, () => undefined, { deadlineMs })

export const loadCertificates = (): Promise<typeof import('./certificates.ts')> => import('./certificates.ts')
