// Settings that belong to the browser instead of the URL.

const KEY = 'holdfast';

export const preferences = { theme: 'system', time: 'relative' };

try {
  Object.assign(preferences, JSON.parse(localStorage.getItem(KEY) ?? '{}'));
} catch {
  // Storage is blocked or damaged, so the defaults apply.
}
document.documentElement.dataset.theme = preferences.theme;

/** @param {Partial<typeof preferences>} changes */
export function setPreferences(changes) {
  Object.assign(preferences, changes);
  document.documentElement.dataset.theme = preferences.theme;
  try {
    localStorage.setItem(KEY, JSON.stringify(preferences));
  } catch {
    // Storage is blocked, so the settings last until the page closes.
  }
}
