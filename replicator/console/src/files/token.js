// @ts-check
// The access token. Open tabs hand it to each other, so that it needs no storage that outlasts them.

const KEY = 'strait-token';
// It changes with each sign-out, for a tab that was discarded or showed another site at the time.
const SIGNED_OUT = 'strait-signed-out';
const tabs = new BroadcastChannel(KEY);

const lastSignOut = () => localStorage.getItem(SIGNED_OUT) ?? '';

/** @param {string} text */
function keep(text) {
  sessionStorage.setItem(SIGNED_OUT, lastSignOut());
  sessionStorage.setItem(KEY, text);
}

/**
 * A browser throws instead of sending most other characters in a header.
 * @param {string} text
 */
export const couldBeToken = (text) => /^[ -~]+$/.test(text);

export const token = {
  get: () => ((sessionStorage.getItem(SIGNED_OUT) ?? '') === lastSignOut() ? sessionStorage.getItem(KEY) : null),
  /** @param {string} text */
  set(text) {
    keep(text);
    tabs.postMessage({ kind: 'token', text });
  },
  /** Only this tab forgets it. */
  forget: () => sessionStorage.removeItem(KEY),
};

function leave() {
  token.forget();
  location.reload();
}

/** Signs out in all tabs. */
export function signOut() {
  localStorage.setItem(SIGNED_OUT, String(Date.now()));
  tabs.postMessage({ kind: 'sign-out' });
  leave();
}

/**
 * Asks the other tabs for their token, and answers them from now on.
 * @param {() => void} onSignIn
 */
export function shareToken(onSignIn) {
  tabs.addEventListener('message', (/** @type {MessageEvent<{ kind: string, text: string }>} */ { data }) => {
    const own = token.get();
    if (data.kind === 'sign-out') leave();
    else if (data.kind === 'question' && own) tabs.postMessage({ kind: 'token', text: own });
    else if (data.kind === 'token' && !own) {
      keep(data.text);
      onSignIn();
    }
  });
  if (!token.get()) tabs.postMessage({ kind: 'question' });
}
