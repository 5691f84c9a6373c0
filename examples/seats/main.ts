// SEATS_SECRET=… npm run example -- seats --dev

import { serve } from '@quorate/server'
import { seatService } from './service.ts'

const { SEATS_SECRET: secret, SEATS_PAYMENT_URL: paymentUrl = 'http://127.0.0.1:9000/charges' } = process.env
if (!secret) throw new Error('Set SEATS_SECRET to the secret that signs the JWTs of your users')

const service = seatService({
  secret: Buffer.from(secret),
  async charge(order, signal) {
    const headers = { 'content-type': 'application/json', 'idempotency-key': order.paymentId }
    const { ok, status } = await fetch(paymentUrl, {
      method: 'POST',
      headers,
      body: JSON.stringify(order),
      signal,
    })
    if (!ok && status !== 402) throw new Error(`The payment provider responded with status ${status}`)
    return ok
  },
})

await serve(service, { port: 8096, description: 'Sells seats.' })
