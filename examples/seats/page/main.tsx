// The entry point of the page. It shows a login form, and then the seats as the logged-in user sees them.

import { connect } from '@quorate/client'
import { StrictMode, useState } from 'react'
import { createRoot } from 'react-dom/client'
import type { SeatService } from '../service.ts'
import { Seats } from './seats.tsx'

// The client has no token until somebody logs in. vite.config.ts supplies the URLs and the login service.
const client = connect<SeatService>(import.meta.env['SEATS_URLS'].split(','), { token: null })

async function fetchToken(user: string): Promise<string> {
  const response = await fetch(`/login/${encodeURIComponent(user)}`)
  if (!response.ok) throw new Error(`The login service responded with status ${response.status}`)
  return response.text()
}

function App() {
  const [user, setUser] = useState<string | null>(null)

  function changeUser(name: string | null): void {
    client.setToken(name === null ? null : () => fetchToken(name))
    setUser(name)
  }

  if (user === null) {
    return (
      <form action={(form) => changeUser(`${form.get('name')}`)}>
        <h1>Seats</h1>
        <label>
          Your name <input name="name" required />
        </label>
        <button type="submit">Log in</button>
      </form>
    )
  }

  return (
    <>
      <header>
        <h1>Seats for {user}</h1>
        <button type="button" onClick={() => changeUser(null)}>
          Log out
        </button>
      </header>
      <p>Click a free seat to hold it for ten minutes. Click a seat that you hold to buy it.</p>
      <Seats client={client} />
    </>
  )
}

createRoot(document.querySelector('main') as Element).render(
  <StrictMode>
    <App />
  </StrictMode>,
)
