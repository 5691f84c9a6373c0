// Loaded before each npm script. Ends the program quietly when the reader of its output, such as `head`, has
// exited.

/**
 * True in tests and in the programs that they start. These programs must handle a closed pipe without this
 * module.
 */
const isTest = process.env.QUORATE_TEST_RUN !== undefined

function end(error) {
  if (error.code !== 'EPIPE') throw error
  // A shell reports SIGPIPE with this code. 0 would mean that the program has finished.
  process.exit(141)
}

if (!isTest) process.stdout.on('error', end)
