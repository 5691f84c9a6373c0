// Public exports of `@quorate/client/base`: the parts from which all clients are built, and what servers share with them.

export { headersOf, orNull } from './conditions.ts'
export { checkDuration, checkText, encodeJson, encodeName, encodeQuery } from './encode.ts'
export { errorOf, failureOf, reasonOf, resultOf } from './errors.ts'
export { type FollowOptions, follow, type ServiceEvent } from './event-stream.ts'
export { askOnce, type OnceOptions } from './exactly-once.ts'
export { parseJson } from './json.ts'
export { placeholder, protectNames } from './names.ts'
export { type Answer, type Attempt, backupType, Node } from './node.ts'
export { Nodes, type Patience, pause, type Request } from './nodes.ts'
export { randomId } from './random-id.ts'
export { readAhead } from './read-ahead.ts'
export { NoAnswer } from './transport.ts'
