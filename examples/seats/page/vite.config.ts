// SEATS_SECRET=… npx vite examples/seats/page
//
// Serves the page. For trying it out, this server also stands in for the login service and the payment
// provider: it signs a JWT for any name, and accepts each payment.

import { SignJWT } from 'jose'
import { defaultClientConditions, defineConfig, type Plugin } from 'vite'

const {
  SEATS_SECRET: secret,
  SEATS_URLS: urls = [8096, 8097, 8098].map((port) => `http://127.0.0.1:${port}`),
} = process.env
if (!secret) throw new Error('Set SEATS_SECRET to the same secret as for the service')

const standIns: Plugin = {
  name: 'stand-ins',
  configureServer({ middlewares }) {
    middlewares.use('/charges', (_, response) => response.end())
    middlewares.use('/login', ({ url = '/' }, response, fail) => {
      new SignJWT({ sub: decodeURIComponent(url.slice(1)), aud: 'seats' })
        .setProtectedHeader({ alg: 'HS256' })
        .setExpirationTime('10m')
        .sign(Buffer.from(secret))
        .then((token) => response.end(token), fail)
    })
  },
}

export default defineConfig({
  plugins: [standIns],
  define: { 'import.meta.env.SEATS_URLS': JSON.stringify(`${urls}`) },
  server: { host: '127.0.0.1', port: 9000, strictPort: true },
  // Only this repository needs this. It uses the client's sources, without a build.
  resolve: { conditions: ['@quorate/source', ...defaultClientConditions] },
})
