// Needs its own process: a real timer of an earlier test must not fire on virtual time.

import { isSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import { unreachable } from 'uvu/assert'
import { scenarios } from './scenarios.ts'

/** One scenario for each guarantee about data or access. */
const sample = [
  'a command whose response is lost is applied once',
  'a command that may have been applied never gets a new number',
  'a live value drops its rows when its user loses access',
  'after setToken, nothing of the previous user can be read',
  'a ban closes the streams and waits of its user within 11 s',
  'the roles of the running version count, also on a node with a newer build',
  "a lock's lease counts from the request of its renewal, and not from the late response",
  'a late copy of an abandoned acquire never takes the lock',
  'a job starts again only when its unreachable handler has stopped',
]

for (const name of isSample ? sample : Object.keys(scenarios))
  test(name, scenarios[name] ?? (() => unreachable('No scenario has this name.')))

test.run()
