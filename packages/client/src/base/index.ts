// Public exports of `@quorate/client/base`: the parts from which all clients are built, and what servers share with them.

import { describeApplication as describe } from '#transport'

// A re-export would put `#transport` into the declarations, and older TypeScript set-ups cannot resolve it.
/** Names this process and its host; `undefined` in a browser. */
export const describeApplication: (file?: string) => string | undefined = describe

export {
  durationForm,
  formatBytes,
  parseDuration,
  parseSize,
  pause,
  reasonOf,
  TransientMap,
} from '@quorate/lease/internal'
export { connectAdmin, connectThrough } from '../connect.ts'
export { type InputOf, type ResultOf, ServiceCalls } from './calls.ts'
export { backupType } from './channels/http-channel.ts'
export {
  type CallOptions,
  formatMessage,
  frameLimits,
  holdMsMax,
  messageSeparator,
  parseMessage,
  streamWindowBytes,
  webSocketPath,
} from './channels/messages.ts'
export { Node, type NodeRequest } from './channels/node.ts'
export { NoResponse } from './channels/transport.ts'
export { encodeJson } from './encode.ts'
export { errorOf, failureOf, resultOf } from './errors.ts'
export { parseJson } from './json.ts'
export { askMajority } from './majority.ts'
export { placeholder, protectNames } from './names.ts'
export { longWaitMs, Nodes } from './nodes.ts'
export { isRenewal } from './renewals.ts'
export type { NodeResponse, Request } from './request.ts'
export { policies } from './retry/policies.ts'
export { readBatches } from './streams/watches.ts'
export { type Codec, fromPlainForm, plainJson, typedJson } from './values.ts'
