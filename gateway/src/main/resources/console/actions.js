// Starts the runs that a token allows.

import { useState } from '/vendor/hooks.js';
import { may, send, useQuery, volumePath } from './api.js';
import { el } from './dom.js';
import { SECOND, capital } from './format.js';
import { failure } from './parts.js';
import { progress, runLink, runState } from './runs.js';

/** Returns button(id, label, action, gid), and the outcome of the last click to show beside it. */
export function useActions(volume) {
  const { button, outcome } = useRunButtons(volumePath(volume, '/runs'));
  return { button: (id, label, action, gid) => button(id, label, { action, gid }), outcome };
}

/** Like useActions, but each button(id, label, body) posts its body to this path. */
export function useRunButtons(path) {
  const [last, setLast] = useState({});
  const [ended, setEnded] = useState(null);
  const { started, error, isStarting } = last;
  const isFollowed = started && ended?.runId !== started.runId;
  const reply = useQuery(isFollowed ? runPath(started) : null, { every: 2 * SECOND });
  if (reply.isCurrent && reply.data?.ended) setEnded(reply.data);
  const run = isFollowed ? reply.isCurrent && reply.data : ended;

  async function start(body) {
    setLast({ isStarting: true });
    try {
      const response = await send('POST', path, { body });
      setLast({ started: await response.json() });
    } catch (cause) {
      setLast({ error: cause });
    }
  }

  const button = (selector, label, body) =>
    el(
      `button${selector}`,
      {
        disabled: !may('run'),
        'aria-disabled': isStarting,
        title: may('run') ? undefined : 'Your token does not allow you to start runs',
        onClick: () => isStarting || start(body),
      },
      label,
    );
  const outcome = error
    ? failure(error)
    : isStarting
      ? el('p.outcome', { role: 'status' }, el('span.busy', 'Starting…'))
      : started &&
        el(
          'div.outcome',
          { role: 'status', 'data-state': run?.state },
          el(
            'p',
            run ? runState(run) : el('span.busy', 'Started'),
            ' ',
            runLink(started, started.target ? 'Show the run' : capital(started.summary)),
          ),
          started.target && el('p.note', 'The new file: ', el('code.target', started.target)),
          run && !run.ended && el('div.note', progress(run)),
          run?.error && failure(run.error),
        );
  return { button, outcome };
}

const runPath = ({ workflowId, runId }) => `/run?${new URLSearchParams({ id: workflowId, runId })}`;
