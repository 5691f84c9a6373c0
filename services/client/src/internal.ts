// Exports of `@quorate/client/internal`. They are meant for our own packages, and may change in any release.

export { findUnitOfName, formatBytes } from '@quorate/util'
export { type InputOf, type ResultOf, ServiceCalls } from './base/calls.ts'
export { backupType } from './base/channels/http-channel.ts'
export {
  type CallOptions,
  formatMessage,
  frameLimits,
  holdMsMax,
  messageSeparator,
  parseMessage,
  streamWindowBytes,
  webSocketPath,
} from './base/channels/messages.ts'
export { Node, type NodeRequest } from './base/channels/node.ts'
export { NoResponse } from './base/channels/transport.ts'
export { encodeJson } from './base/encode.ts'
export { errorOf, failureOf, isUnavailable } from './base/errors.ts'
export { parseJson } from './base/json.ts'
export { askMajority } from './base/majority.ts'
export { placeholder, protectNames } from './base/names.ts'
export { listNodeProblems, longWaitMs } from './base/nodes.ts'
export { isExposedUrl } from './base/plain-http.ts'
export { isRenewal } from './base/renewals.ts'
export { policies } from './base/retry/policies.ts'
export { readBatches } from './base/streams/watches.ts'
export { type Codec, fromPlainForm, plainJson, typedJson } from './base/values.ts'
export { connectAdmin, connectThrough } from './connect.ts'
export { findAuthor, formatEntryDetails, formatEntryLine, toReadable } from './log/entry-line.ts'
export { untag } from './log/plain-values.ts'
export { decodeStoreKey, formatHex, hasControlCharacters, storePart } from './log/store-values.ts'
export { matchesText } from './log/text-filter.ts'
export { isExpiry, needsTtl, planRevert, type Revert } from './store/revert.ts'
