// Runs the test files in its arguments one after the other. Sharing a process saves loading and optimizing
// the code again, which for most files takes longer than their tests.
//
// A file is finished when the event loop is empty, just as if it had the process to itself, so a file that
// leaves a socket or a timer behind hangs, and cannot disturb the next. An open `FileHandle` fails it too. After
// a failure the process exits, and batch.ts starts another one for the remaining files.

import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describeOpenFiles } from './open-files.mjs'
import { hasPassed, reset } from './strict-uvu.js'

const files = process.argv.slice(2)
const environment = { ...process.env }

function runNextFile() {
  const path = resolve(files.shift())
  process.argv = [process.execPath, path]
  process.exitCode = undefined

  // If the file throws, the unhandled rejection terminates the process.
  void import(pathToFileURL(path).href)
}

function restoreEnvironment() {
  for (const name of Object.keys(process.env)) {
    if (!(name in environment)) delete process.env[name]
  }
  Object.assign(process.env, environment)
}

process.on('beforeExit', () => {
  if (!hasPassed()) return

  const openFiles = describeOpenFiles()
  if (openFiles.length > 0) {
    process.exitCode = 1
    console.log(openFiles.join('\n'))
    return
  }
  if (files.length === 0) return

  process.stdout.write('<next-file/>')
  reset()
  restoreEnvironment()
  setImmediate(runNextFile)
})

runNextFile()
