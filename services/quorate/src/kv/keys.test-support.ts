// Writes to the store directly, bypassing HTTP.

import type { StoreReplica } from '@quorate/store/internal'

/** Creates or overwrites a key on behalf of ann. The key must be ASCII. */
export const putKey = (
  { submit }: Pick<StoreReplica, 'submit'>,
  key: string,
  value: string | Uint8Array,
  ttlMs: number | null = null,
): Promise<unknown> =>
  submit.put({
    key,
    value: Buffer.from(value),
    condition: 'any',
    ttlMs,
    caller: { name: 'ann', hasShare: false },
  })
