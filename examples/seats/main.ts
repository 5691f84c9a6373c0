// Serves the seat service, and connects it to a payment provider.
//
//   SEATS_SECRET=… npm run example -- seats --dev

import { serve } from '@quorate/server'
import { type Order, seatService } from './service.ts'

const paymentDeclinedStatus = 402

const { SEATS_SECRET: secret, SEATS_PAYMENT_URL: paymentUrl = 'http://127.0.0.1:9000/charges' } = process.env
if (!secret) throw new Error('Set SEATS_SECRET to the secret that signs the JWTs of your users')

/** Returns whether the payment was accepted. Throws if the result is unknown, so that the group retries. */
async function charge(order: Order, signal: AbortSignal): Promise<boolean> {
  const response = await fetch(paymentUrl, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': order.paymentId },
    body: JSON.stringify(order),
    redirect: 'manual', // Otherwise, the status 200 of a login page would count as a payment.
    signal,
  })
  await response.body?.cancel()

  if (response.ok) return true
  if (response.status === paymentDeclinedStatus) return false
  throw new Error(`The payment provider responded with status ${response.status}`)
}

const service = seatService({ secret: Buffer.from(secret), charge })
await serve(service, { port: 8096, description: 'Sells seats.' })
