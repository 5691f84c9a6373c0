import type { Connection, Live } from '@quorate/client'
import { useState, useSyncExternalStore } from 'react'
import type { SeatService } from '../service.ts'

/** Renders the component again whenever a live value changes. */
const useLive = <Value,>(live: Live<Value>) =>
  useSyncExternalStore(live.subscribe, live.getSnapshot, live.getServerSnapshot)

export function Seats({ client }: { client: Connection<SeatService> }) {
  const free = useLive(client.live.free())
  const mine = useLive(client.live.mine())
  const isLive = free.isLive && mine.isLive
  const error = free.error ?? mine.error
  const offlineMessage = error?.message ?? 'Connecting …'

  const [search, setSearch] = useState('')
  const freeSeats = [...(free.value?.keys() ?? [])]
  const matchingSeats = freeSeats.filter((seat) => seat.includes(search.toUpperCase()))
  const mySeats = [...(mine.value ?? [])]

  const { hold, buy } = client.submit
  const button = (submit: (seat: string) => Promise<unknown>, seat: string, label: string) => (
    <button key={seat} type="button" onClick={() => submit(seat).catch(alert)}>
      {label}
    </button>
  )

  return (
    <fieldset disabled={!isLive}>
      <p role="status">{isLive ? 'Live' : offlineMessage}</p>

      <h2>Free seats</h2>
      <label>
        Search <input value={search} onChange={({ target }) => setSearch(target.value)} />
      </label>
      {matchingSeats.map((seat) => button(hold, seat, seat))}

      <h2>Your seats</h2>
      {mySeats.map(([seat, { status }]) => button(buy, seat, `${seat}: ${status}`))}
    </fieldset>
  )
}
