// The counterpart of bank.ts for Restate: each account is a virtual object.
//
// Usage: restate-handlers.mjs SDK_FOLDER NODE_ID

import { createServer } from 'node:http2'
import { createRequire } from 'node:module'

/** go-client/restate.go registers this port with Restate. */
const port = 9080

const [sdkFolder, nodeid] = process.argv.slice(2)

process.env.RESTATE_LOGGING = 'ERROR'
const restate = createRequire(`${sdkFolder}/`)('@restatedev/restate-sdk')

async function add(ctx, amount) {
  const balance = ((await ctx.get('balance')) ?? 0) + amount
  ctx.set('balance', balance)
  return balance
}

const account = restate.object({
  name: 'account',
  handlers: {
    add,

    // Tells the client which node runs the handlers.
    node: async () => Number(nodeid),

    // Restate has no transaction across objects. This is its cheapest transfer: the credit is applied exactly
    // once, but the caller does not wait for it.
    transfer(ctx, to) {
      ctx.objectSendClient(account, `${to}`).add(1)
      return add(ctx, -1)
    },
  },
})

const server = createServer(restate.createEndpointHandler({ services: [account] }))
server.listen(port, () => console.log('ready'))
