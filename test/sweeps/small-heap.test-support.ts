// A child process with three nodes. It sends the URL of node 1 to its parent, and exits with it.

import { openNodes } from '../../services/quorate/src/program.test-support.ts'

process.once('disconnect', () => process.exit())
process.send?.((await openNodes()).url(1))
