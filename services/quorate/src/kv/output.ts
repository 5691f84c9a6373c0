// Keys and values for people.

import type { KeyContent } from '@quorate/client'
import { brief } from '../text.ts'

export const countKeys = (count: number): string =>
  `${count.toLocaleString('en')} ${count === 1 ? 'key' : 'keys'}`

/** Describes a value in one line. */
export const describeValue = ({ value, encoding }: Pick<KeyContent, 'value' | 'encoding'>): string =>
  encoding === undefined
    ? brief(value)
    : `(${Buffer.byteLength(value, encoding).toLocaleString('en')} bytes of binary data)`
