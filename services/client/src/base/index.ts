// Public exports of `@quorate/client/base`: requests to hand-written routes, and helpers for a service and
// its client.

import { describeApplication as describe } from '#transport'

// A re-export would put `#transport` into the declarations, and older TypeScript set-ups cannot resolve it.
/** Names this process and its host; `undefined` in a browser. */
export const describeApplication: (file?: string) => string | undefined = describe

export {
  durationForm,
  formatDuration,
  formatRoughDuration,
  parseDuration,
  parseSize,
  pause,
  reasonOf,
} from '@quorate/util'
export { resultOf } from './errors.ts'
export { Nodes } from './nodes.ts'
export type { NodeResponse, Request } from './request.ts'
