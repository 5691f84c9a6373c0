// The counterpart of bank.ts for Restate: each account is a virtual object.
// Arguments: the folder with Restate's SDK, and the id of this node.

import { createServer } from 'node:http2'
import { createRequire } from 'node:module'

process.env.RESTATE_LOGGING = 'ERROR'
const restate = createRequire(`${process.argv[2]}/`)('@restatedev/restate-sdk')

async function add(ctx, amount) {
  const balance = ((await ctx.get('balance')) ?? 0) + amount
  ctx.set('balance', balance)
  return balance
}

const account = restate.object({
  name: 'account',
  handlers: {
    add,
    node: async () => Number(process.argv[3]),
    // Restate has no transaction across objects. This is its cheapest transfer: the credit is applied exactly
    // once, but the caller does not wait for it.
    transfer(ctx, to) {
      ctx.objectSendClient(account, `${to}`).add(1)
      return add(ctx, -1)
    },
  },
})

createServer(restate.createEndpointHandler({ services: [account] })).listen(9080, () => console.log('ready'))
