import { test } from 'uvu'
import { scenarios } from './scenarios.ts'

for (const [name, play] of Object.entries(scenarios)) test(name, play)

test.run()
