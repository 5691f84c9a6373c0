import { connect } from '@quorate/client'
import { StrictMode } from 'react'
import { createRoot } from 'react-dom/client'
import type { SeatService } from '../service.ts'
import { Seats } from './seats.tsx'

const user = new URLSearchParams(location.search).get('user') ?? 'ann'

async function logIn(): Promise<string> {
  const response = await fetch(`/login/${encodeURIComponent(user)}`)
  if (!response.ok) throw new Error(`The login service responded with status ${response.status}`)
  return response.text()
}

const client = connect<SeatService>(import.meta.env['SEATS_URLS'].split(','), { token: logIn })

createRoot(document.querySelector('main') as Element).render(
  <StrictMode>
    <h1>Seats for {user}</h1>
    <p>Click a free seat to hold it for ten minutes. Click a seat that you hold to buy it.</p>
    <Seats client={client} />
  </StrictMode>,
)
