// Public exports of the client library. It uses the service only through HTTP.

export { ServiceError } from '@quorate/client'
export type { LockInfo, RequestInfo, SessionDetails, SessionInfo } from '../server/schemas.ts'
export type { ArriveOptions, Countdown, WaitOptions } from './barriers.ts'
export { LockClient, type LockClientOptions } from './client.ts'
export { Fence, type Seen } from './fence.ts'
export type { AcquireOptions, Lock } from './lock.ts'
export { permits, shared, type Want } from './lock.ts'
export type { CampaignOptions, Session, SessionOptions } from './session.ts'
