// Describes thrown values, in Node.js and in browsers. An error's own message often lacks the reason: `fetch`
// puts it in `cause`, and a connection to a host with several addresses fails with an `AggregateError` whose
// message is empty. If both a `using` block and its disposal fail, a `SuppressedError` holds the two errors.

const unreadableMessage = 'The thrown value cannot be read. Throw an Error'

/** Maximum number of errors in one description. */
const errorsMax = 20

/** Also recognizes the one of another realm, and the substitute that compilers emit for older platforms. */
export function isSuppressedError(
  thrown: unknown,
): thrown is { readonly error: unknown; readonly suppressed: unknown } {
  return Object(thrown).name === 'SuppressedError'
}

/** Returns the errors of a `using` block in the order in which they were thrown. Each disposal adds a level. */
function listInOrder(thrown: unknown): unknown[] {
  const errors = [thrown]

  while (isSuppressedError(errors[0]) && errors.length < errorsMax) {
    errors.splice(0, 1, errors[0].suppressed, errors[0].error)
  }
  return errors
}

/** Returns a thrown value with its causes and the errors inside it, the outermost first. */
function unwrap(thrown: unknown): unknown[] {
  const collected = new Set([thrown])

  // The loop also visits the errors that it adds, and the set protects it from cycles.
  for (const error of collected) {
    const { cause, errors } = Object(error)
    const innerErrors = isSuppressedError(error) ? listInOrder(error) : [errors, cause].flat()

    for (const inner of innerErrors) {
      if (inner && collected.size < errorsMax) collected.add(inner)
    }
  }

  return [...collected]
}

/** Returns an error's message, or the reasons inside it if it has no useful one of its own. */
export function summaryOf(error: Error): string {
  return (!isSuppressedError(error) && error.message) || reasonOf(error)
}

function ownMessage(thrown: unknown): string {
  if (typeof thrown !== 'object' || thrown === null) return String(thrown)

  // Its message says only that an error was suppressed.
  if (isSuppressedError(thrown)) return ''
  return 'message' in thrown ? String(thrown.message) : JSON.stringify(thrown)
}

/** Returns a thrown value's message, followed by any causes that it does not already quote. Never throws. */
export function reasonOf(thrown: unknown): string {
  try {
    const [message = '', ...innerMessages] = unwrap(thrown).map(ownMessage)

    const causes = innerMessages.filter((cause, index) => {
      const earlierMessages = [message, ...innerMessages.slice(0, index)].join()
      return !earlierMessages.includes(cause)
    })

    const parts = [message, causes.join(', ')].filter((part) => part !== '')
    return parts.length > 0 ? parts.join(': ') : String(thrown)
  } catch {
    return unreadableMessage
  }
}

function ownStack(thrown: unknown): string {
  const message = ownMessage(thrown)
  const { stack = message } = Object(thrown)

  // In Firefox and Safari, a stack lacks the message.
  return `${stack}`.includes(message) ? stack : `${message}\n${stack}`
}

/**
 * Returns the stacks of a thrown value and of its causes. Omits other properties, which may hold secrets.
 * Never throws.
 */
export function stackOf(thrown: unknown): string {
  try {
    return unwrap(thrown).map(ownStack).join('\nCaused by: ')
  } catch {
    return unreadableMessage
  }
}
