// @ts-check
// The preview of a move: what it loses, its warnings, and its topics, groups and steps.

import { ask } from './calls.js';
import { element, plural, prose } from './elements.js';

/**
 * @typedef {object} Plan The dry run of an operation.
 * @property {'promote' | 'failover' | 'reverse' | 'failback'} kind
 * @property {string} flow
 * @property {string[]} steps
 * @property {string | null} can_abort_before
 * @property {string | null} refused
 * @property {{ source: string, target: string }[]} topics
 * @property {string[]} split_groups
 * @property {string[]} warnings
 * @property {{ checks: { level: string, found: string, fix: string }[] } | null} readiness
 *
 * @typedef {object} Stakes What the daemon's console/stakes.rs adds.
 * @property {string} from
 * @property {string} to
 * @property {string[]} losses
 * @property {{ id: string, state: string, topics: string[] }[] | null} groups
 */

/** Longer lists of names are folded. */
const MOST_UNFOLDED = 12;

/**
 * @param {string} source
 * @param {string} target
 * @returns {Record<string, string>}
 */
const stepTexts = (source, target) => ({
  check: 'Record the readiness checks',
  close_source: `Close ${source} to writes`,
  close_target: `Close ${target} to writes`,
  await_quiet_source: `Wait until producers have stopped at ${source}`,
  await_quiet_target: `Wait until producers have stopped at ${target}`,
  catch_up_back: `Let ${source} catch up`,
  drain: `Copy the last records to ${target}`,
  drain_back: `Copy the last records to ${source}`,
  open_target: `Open ${target} to writes`,
  open_source: `Open ${source} to writes`,
  commit_groups: `Commit the last known group offsets at ${target}`,
  sync_groups: `Commit the group offsets at ${target}`,
  sync_groups_back: `Commit the group offsets at ${source}`,
  await_groups: `Wait until consumers have left ${source}`,
  await_groups_back: `Wait until consumers have left ${target}`,
  compare: `Check that ${source} has no new records`,
  compare_back: `Check that ${target} has no new records`,
  compare_records: 'Compare the last records of each partition',
  pause_flow: `Stop copying to ${target}`,
  run_flow: `Start copying to ${target}`,
  pause_reverse: `Stop copying to ${source}`,
  run_reverse: `Start copying to ${source}`,
  count_unsent: 'Count the records that were never copied, and save them',
  settle_unsent: 'Produce those records again, if you have asked for that',
  send_clients_away: 'Make clients bootstrap again, if the brokers can do that',
  copy_canary: 'Send a test record through the flow',
  write_canary: 'Write a test record at the new side',
  await_clients: 'Wait for clients at the new side',
});

/** @param {string} name */
const words = (name) => name.replaceAll('_', ' ');

/**
 * @param {string} noun
 * @param {HTMLElement} list
 * @param {boolean} open
 */
function part(noun, list, open) {
  const count = list.children.length;
  return count ? element('details', { open }, element('summary', {}, plural(count, noun)), list) : element('p', {}, `Strait knows of no ${noun}s.`);
}

/**
 * @param {string} noun
 * @param {string[]} all
 */
const names = (noun, all) => part(noun, element('ul', { className: 'names' }, ...all.map((name) => element('li', {}, name))), all.length <= MOST_UNFOLDED);

/**
 * @param {Plan} plan
 * @param {Stakes} stakes
 * @param {boolean} isPartial
 */
function outcome({ kind, refused }, { from, to, losses }, isPartial) {
  if (kind === 'failover') {
    const lost = losses.join(', and ') || 'an unknown number of records';
    const scope = isPartial ? ' This figure includes the topics that stay.' : '';
    const note = `If ${from} returns with records that ${to} lacks, you decide what becomes of them when you move back.${scope}`;
    return [element('div', { className: 'outcome bad' }, element('strong', {}, `This move would lose ${lost}.`), element('p', {}, note))];
  }
  const text = kind === 'reverse' ? `Clients stay at ${to}.` : `This is a planned move: no record that ${from} has accepted is lost.`;
  return refused ? [] : [element('div', { className: 'outcome good' }, element('strong', {}, text))];
}

/** @param {Plan} plan */
function warnings(plan) {
  const checks = (plan.kind !== 'reverse' && plan.readiness?.checks) || [];
  const at = (/** @type {string} */ level) => checks.filter((check) => check.level === level);
  const all = [
    ...at('failure'),
    // The loss comes from the model of health.
    ...plan.warnings.filter((found) => !found.startsWith('estimate')).map((found) => ({ found, fix: '' })),
    ...plan.split_groups.map((group) => ({ found: `the group ${group} would have to run at both sides`, fix: '' })),
    ...(plan.readiness || plan.kind === 'reverse' ? [] : [{ found: 'the readiness checks have not run', fix: '' }]),
  ];
  const item = (/** @type {{ found: string, fix: string }} */ { found, fix }) =>
    element('li', {}, ...prose(found), fix && plan.kind !== 'failover' ? element('p', { className: 'note' }, ...prose(`Fix: ${fix}`)) : '');
  const list = (/** @type {typeof all} */ some) => element('ul', { className: 'warnings' }, ...some.map(item));
  const minor = [...new Map(at('warning').map((check) => [check.found, check])).values()];
  // During an outage, most checks warn only because they cannot reach the cluster.
  if (plan.kind !== 'failover' || minor.length === 0) return [part('warning', list([...all, ...minor]), true)];
  return [...(all.length ? [part('warning', list(all), true)] : []), part('readiness warning', list(minor), false)];
}

/**
 * If this fails, the preview says what is unknown, and the move stays possible.
 * @param {Plan} plan
 * @returns {Promise<Stakes>}
 */
async function stakesOf({ flow, kind }) {
  const response = await ask(`/v1/console/stakes/${encodeURIComponent(flow)}?back=${kind === 'failback'}`).catch(() => null);
  return response?.ok ? response.json() : { from: 'the old side', to: 'the new side', losses: [], groups: null };
}

/**
 * @param {Plan} plan
 * @param {boolean} isPartial Only some topics move.
 */
export async function previewOfPlan(plan, isPartial) {
  const [stakes, isBack] = [await stakesOf(plan), plan.kind === 'failback'];
  const topics = plan.topics.filter(({ source }) => !source.startsWith('__strait_canary.'));
  const moving = new Map(topics.map(({ source, target }) => (isBack ? [target, source] : [source, target])));
  const groups = stakes.groups
    ?.filter((group) => !isPartial || group.topics.some((topic) => moving.has(topic)))
    .map(({ id, state }) => (state === 'synced' ? id : `${id} (${words(state)})`));
  const texts = isBack ? stepTexts(stakes.to, stakes.from) : stepTexts(stakes.from, stakes.to);
  const steps = plan.steps.map((step) =>
    element('li', {}, texts[step] ?? words(step), step === plan.can_abort_before ? element('strong', {}, ' (from here on, you cannot abort)') : ''),
  );
  const refusal = plan.refused?.replace(/ \(estimate: .*\)(?=\. )/, '');
  return [
    ...(refusal ? [element('div', { className: 'outcome bad' }, element('strong', {}, 'It would not begin'), element('p', {}, ...prose(refusal)))] : []),
    ...outcome(plan, stakes, isPartial),
    ...warnings(plan),
    names('topic', [...moving].map(([before, after]) => (before === after ? before : `${before} \u2192 ${after}`))),
    ...(plan.kind === 'reverse' ? [] : [groups ? names('group', groups) : element('p', {}, 'This daemon does not know the groups.')]),
    part('step', element('ol', {}, ...steps), false),
  ];
}
