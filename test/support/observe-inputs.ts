// Needs its own process: it permanently patches a method of `Dispatcher`.

import { Dispatcher } from '@quorate/server/internal'

/**
 * Reports the JSON input of each call that a node in this process receives. This hooks into the dispatcher
 * because Fastify does not see calls on a WebSocket.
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
