// Changes the clock of one `quorate serve` process, which loads this module before the program. An environment
// variable names a file with the number of milliseconds by which the clock is ahead.

import { readFileSync } from 'node:fs'

export const clockVariable = 'NEMESIS_CLOCK'

const path = process.env[clockVariable]
const rightMs = Date.now
if (path !== undefined) Date.now = () => rightMs() + Number(readFileSync(path, 'utf8'))
