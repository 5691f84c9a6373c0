// Loaded before each npm script. Makes the script exit quietly when the reader of its output, such as `head`,
// goes away.

/** A shell reports SIGPIPE with this code. Exiting with 0 would claim that the script finished. */
const sigpipeExitCode = 141

/** True in tests and their child processes, which must handle a closed pipe without our help. */
const isTest = process.env.QUORATE_TEST_RUN !== undefined

function exitOnClosedPipe(error) {
  if (error.code !== 'EPIPE') throw error
  process.exit(sigpipeExitCode)
}

if (!isTest) process.stdout.on('error', exitOnClosedPipe)
