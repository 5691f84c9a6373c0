// Needs its own process: a real timer from an earlier test must not fire on virtual time.

import { test } from 'uvu'
import { scenarios } from './scenarios.ts'

for (const [name, play] of Object.entries(scenarios)) test(name, play)

test.run()
