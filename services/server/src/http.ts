// Exports of `@quorate/server/http`: helpers for hand-written HTTP routes.

export { allow } from './adapters/http/access.ts'
export type {} from './adapters/http/bound-clients.ts'
export { conditionOf, tagOf } from './adapters/http/conditions.ts'
export type { RouteHost } from './adapters/http/hand-written.ts'
export { idempotencyHeaders } from './adapters/http/idempotency.ts'
export { failures, type Routes, stale } from './adapters/http/schemas.ts'
