// Typed requests for code that chooses the node itself, such as a probe. All other code uses `connect`.

import type { AdminOperations, ServiceTypes } from '@quorate/client'
import { type NodeResponse, type Request, resultOf } from '@quorate/client/base'
import type { InputOf, ResultOf } from '@quorate/client/internal'

export interface SingleCall<Result> {
  readonly request: Pick<Request, 'method' | 'path' | 'body'>
  /** @throws {ServiceError} the response reports a failure */
  read(response: NodeResponse): Result
}

type PrepareCall<Types extends Pick<ServiceTypes, 'commands' | 'queries'>> = <
  Kind extends 'commands' | 'queries',
  Name extends keyof Types[Kind] & string,
>(
  kind: Kind,
  name: Name,
  input: InputOf<Types[Kind][Name]>,
) => SingleCall<ResultOf<Types[Kind][Name]>>

/** Returns the function that prepares the calls of a service whose inputs are objects in plain JSON. */
export const prepareCallsOf =
  <Types extends Pick<ServiceTypes, 'commands' | 'queries'>>(namespace: string): PrepareCall<Types> =>
  (kind, name, input) => ({
    request: { method: 'POST', path: `/${kind}/${namespace}/${name}`, body: input as object | undefined },
    read: (response) => resultOf<{ readonly result: never }>(response).result,
  })

export const prepareAdminCall: PrepareCall<AdminOperations> = prepareCallsOf('admin')
