// @ts-check
// The access token. Open tabs hand it to each other, so that it needs no storage that outlasts them.

const KEY = 'strait-token';
const tabs = new BroadcastChannel(KEY);

export const token = {
  get: () => sessionStorage.getItem(KEY),
  /** @param {string} text */
  set(text) {
    sessionStorage.setItem(KEY, text);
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
      sessionStorage.setItem(KEY, data.text);
      onSignIn();
    }
  });
  if (!token.get()) tabs.postMessage({ kind: 'question' });
}
