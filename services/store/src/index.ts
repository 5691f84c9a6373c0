// Public exports of the client library. It uses the store only through HTTP.

export { ServiceError } from '@quorate/client'
export {
  type Change,
  type ChangeOptions,
  type KeyValue,
  type PutOptions,
  StoreClient,
  type StoreClientOptions,
} from './client.ts'
