// Routes C callbacks to the connection that they belong to.
//
// All connections share one C callback per event type (see `Library.callback`). A library runs its callbacks
// only from within its dispatch function, so an event always belongs to the handle that is being dispatched.
// Each handle has a receiver, the object to which its events are delivered.

interface Dispatch {
  readonly handle: { readonly open: boolean }
  readonly receiver: unknown
}

/** The dispatch in progress on this thread. Dispatches never nest: see `Handle.dispatch`. */
let currentDispatch: Dispatch | undefined

export const isDispatching = (): boolean => currentDispatch !== undefined

/** Starts routing callbacks to `dispatch`. */
export function enterDispatch(dispatch: Dispatch): void {
  currentDispatch = dispatch
}

export function leaveDispatch(): void {
  currentDispatch = undefined
}

/**
 * Wraps `handler` for `Library.callback`. The wrapper prepends the current receiver to the arguments, and
 * drops the events of a closed handle. It also defers exceptions until after the dispatch, because koffi
 * would otherwise skip the remaining callbacks.
 */
export function trampoline<Receiver, Arguments extends unknown[]>(
  handler: (receiver: Receiver, ...args: Arguments) => void,
): (...args: Arguments) => void {
  return (...args) => {
    if (!currentDispatch?.handle.open) return
    callHandler(handler, currentDispatch.receiver as Receiver, ...args)
  }
}

/**
 * Calls an optional handler. If it throws, the error is rethrown later as an uncaught exception, so that it
 * affects neither the caller nor other handlers.
 */
export function callHandler<Arguments extends unknown[]>(
  handler: ((...args: Arguments) => void) | undefined,
  ...args: Arguments
): void {
  try {
    handler?.(...args)
  } catch (error) {
    setImmediate(() => {
      throw error
    })
  }
}
