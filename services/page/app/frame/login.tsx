// Asks for an access token, shows whose token the page uses, and lets the user sign out.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { identity, isTokenIgnored, nodes, playgroundUrls, signOut, tokenPrompt } from '../group/group.ts'
import { Dialog } from '../shared/components.tsx'
import { TokenEntry } from '../shared/token-entry.tsx'

/** Replaces the tab while the nodes reject the page's requests. */
export function TokenPrompt({ reason }: { readonly reason: string }): JSX.Element {
  return (
    <section class="panel token">
      <h2>Access token</h2>
      <p>{reason}</p>
      <TokenEntry />
      <TokenHint />
    </section>
  )
}

function TokenHint(): JSX.Element {
  return (
    <p class="hint">
      {playgroundUrls.length > 0 ? (
        'Or open the address that the playground printed when it started.'
      ) : (
        <>
          Or run the command <code>page</code> of this service's CLI as root on a host of the group, and open
          the link that it prints.
        </>
      )}{' '}
      This browser tab keeps the token until you sign out or close the tab.
    </p>
  )
}

/** Shows the user's name in the bar, and opens the dialog for signing in and out. */
export function UserButton(): JSX.Element | null {
  const [isOpen, setIsOpen] = useState(false)
  if (tokenPrompt.value !== null) return null

  const user = identity.value
  const name = user?.isProven ? user.name : null

  // Until a node has identified the user, the page does not know whose token it has.
  const isUnchecked = !user && nodes.token.value !== null
  const fallbackLabel = isUnchecked ? 'Sign out …' : 'Sign in'

  return (
    <>
      <button
        type="button"
        class="user"
        aria-label={name === null ? undefined : `Signed in as ${name}`}
        onClick={() => setIsOpen(true)}
      >
        {name ?? fallbackLabel}
      </button>
      {isOpen && <LoginDialog onClose={() => setIsOpen(false)} />}
    </>
  )
}

function LoginDialog({ onClose }: { onClose(): void }): JSX.Element {
  const user = identity.value
  const hasToken = nodes.token.value !== null

  return (
    <Dialog title={user?.isProven ? `Signed in as ${user.name}` : 'Sign in'} onClose={onClose}>
      {user?.isProven ? (
        <p>
          Your {hasToken ? 'token' : 'certificate'} has the role <b>{user.role}</b>
          {user.prefixes !== null && ', for names with certain prefixes'}.
        </p>
      ) : (
        <>
          <TokenEntry onSignedIn={onClose} />
          <TokenHint />
        </>
      )}
      <footer>
        {hasToken && (
          <button type="button" class="danger" onClick={signOut}>
            Sign out
          </button>
        )}
        <button type="button" onClick={onClose}>
          Close
        </button>
      </footer>
    </Dialog>
  )
}

export function IgnoredTokenBanner(): JSX.Element | null {
  if (!isTokenIgnored.value) return null

  return (
    <p class="standing warn" role="alert">
      The nodes ignore your token, because it is unknown, has expired or was revoked. They need no token, so
      you act as “{identity.value?.name}” until you sign in again.
    </p>
  )
}
