// Needs its own process: it wraps a method of `Dispatcher` for good.

import { Dispatcher } from '@quorate/server/internal'

/**
 * Reports the JSON input of each call that a node in this process receives. Fastify does not see those on a
 * WebSocket.
 */
export function observeInputs(listener: (input: unknown) => void): void {
  const { prepare } = Dispatcher.prototype
  Dispatcher.prototype.prepare = function (target, peer, decode) {
    return prepare.call(this, target, peer, () => {
      const request = decode()
      listener(request.body)
      return request
    })
  }
}
