import { box, h } from '../lib/dom.js';
import { preferences, setPreferences } from '../lib/preferences.js';
import { updateTimes } from '../lib/time.js';
import { ask } from '../parts/dialog.js';
import { facts } from '../parts/elements.js';
import { choice } from '../parts/forms.js';

const KEYS = {
  '/': 'Find a job, queue or group',
  'g, then a letter': 'Go to the view with that initial: g q opens Queues. g l opens Workflows',
  'j and k': 'Next and previous row',
  r: 'Refresh',
  '?': 'Open this dialog',
};

export function editSettings() {
  ask({
    title: 'Settings',
    content: [
      box(
        'fields',
        choice(
          'Theme',
          'theme',
          { system: 'System', light: 'Light', dark: 'Dark' },
          preferences.theme,
        ),
        choice(
          'Times',
          'time',
          { relative: 'Relative', local: 'Local', utc: 'UTC' },
          preferences.time,
        ),
      ),
      h('h3', {}, 'Keys'),
      facts(KEYS),
    ],
    confirm: 'Save',
    action(values) {
      setPreferences(values);
      updateTimes();
    },
  });
}
