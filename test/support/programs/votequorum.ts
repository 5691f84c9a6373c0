// A child process that lets the test use one `VoteQuorum` handle.

import { VoteQuorum } from '@quorate/cpg-transport'
import { serve } from '../remote.ts'

let handle: VoteQuorum | undefined

serve({
  async open() {
    handle = await VoteQuorum.open()
  },

  info: (nodeid?: number) => handle?.info(nodeid),
  close: () => handle?.close(),
})
