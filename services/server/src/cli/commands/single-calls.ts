// Builds typed requests for callers that pick the node and send the request themselves, such as probes. All
// other code should use `connect`, which handles retries and failover.

import type { AdminOperations, ServiceTypes } from '@quorate/client'
import { type NodeResponse, type Request, resultOf } from '@quorate/client/base'
import type { InputOf, ResultOf } from '@quorate/client/internal'

/** A request that is ready to send, paired with the parser for its response. */
export interface SingleCall<Result> {
  readonly request: Pick<Request, 'method' | 'path' | 'body'>

  /**
   * Extracts the operation's result.
   *
   * @throws {ServiceError} if the response reports a failure
   */
  read(response: NodeResponse): Result
}

type CallKind = 'commands' | 'queries'

/** Prepares a call to one of the operations in `Types`, whose name determines the input and result types. */
type PrepareCall<Types extends Pick<ServiceTypes, CallKind>> = <
  Kind extends CallKind,
  Name extends keyof Types[Kind] & string,
>(
  kind: Kind,
  name: Name,
  input: InputOf<Types[Kind][Name]>,
) => SingleCall<ResultOf<Types[Kind][Name]>>

/** Returns a function to prepare calls to the service at `namespace`. Inputs must be plain JSON objects. */
export function createCallPreparer<Types extends Pick<ServiceTypes, CallKind>>(
  namespace: string,
): PrepareCall<Types> {
  return (kind, name, input) => ({
    request: { method: 'POST', path: `/${kind}/${namespace}/${name}`, body: input as object | undefined },
    // The result is not validated. `never` makes it assignable to whichever type the operation declares.
    read: (response) => resultOf<{ readonly result: never }>(response).result,
  })
}

export const prepareAdminCall: PrepareCall<AdminOperations> = createCallPreparer('admin')
