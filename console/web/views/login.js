// The node exchanges a token for a cookie that scripts cannot read. The page stores nothing.

import { send } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { go, href, route } from '../lib/route.js';
import { button } from '../parts/buttons.js';
import { banner, card, heading } from '../parts/elements.js';
import { field, form } from '../parts/forms.js';

/** @typedef {{required: boolean, authenticated: boolean, name: string, allow: string[]}} Session */

export function readSession() {
  return /** @type {Promise<Session>} */ (send('auth/session'));
}

/** @param {Session} session */
export function sessionButton({ authenticated, required, name, allow }) {
  if (!authenticated) return !required && button('Log in', () => go(href('login')));
  const element = button('Log out', async () => {
    await send('auth/logout', {});
    location.reload();
  });
  element.title = `Logged in as ${name}, with ${allow.join(', ')}`;
  return element;
}

export function loginView() {
  const content = [
    heading('Log in to Holdfast'),
    !isSecureContext &&
      banner(
        'warning',
        'This connection is not encrypted, so others on the network can read your token.',
      ),
    field('Token', 'token', {
      type: 'password',
      required: true,
      autocomplete: 'current-password',
      hint: 'An admin creates one with "holdfast token create".',
    }),
    h('button', { class: 'primary' }, 'Log in'),
  ];
  return box(
    'narrow',
    card(
      form(content, async ({ token }) => {
        await send('auth/login', { token: token.trim() });
        if (route().view === 'login') history.replaceState(null, '', href('overview'));
        location.reload();
      }),
    ),
  );
}
