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
 * @property {number | null} [lag_seconds]
 * @property {number | null} [rate_limit_bytes]
 * @property {boolean} [has_unsent]
 * @property {number | null} [unsent_records]
 * @property {string[]} [own_topics]
 */

/** Longer lists of names are folded. */
const MOST_UNFOLDED = 12;
/** Producers notice a move that has to wait for a copy which is this far behind. */
const NOTICEABLE_LAG_SECONDS = 5;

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
  prepare_gateways: 'Tell the gateway that a move begins',
  prepare_sides: 'Prepare the ACLs and schemas of the new side',
  seat_clients: "Recreate the groups and transactional ids of the gateway's clients at the new side",
  hold_gateways: 'Let the gateway hold new writes',
  carry_clients: "Hand the last offsets and sequences of the gateway's clients to the new side",
  switch_gateways: 'Switch the gateway to the new side',
  open_registry: 'Open the Schema Registry, if there is one',
  finish_closing: 'Give the standby the ACLs with which it stays closed',
  release_gateways: 'Let the gateway forward what it has held',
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
 * @param {'good' | 'warning' | 'bad'} tone
 * @param {string} title
 * @param {string[]} sentences
 */
const notice = (tone, title, ...sentences) =>
  element('div', { className: `outcome ${tone}` }, element('strong', {}, title), sentences.length ? element('p', {}, ...prose(sentences.join(' '))) : '');

/**
 * @param {Plan} plan
 * @param {Stakes} stakes
 * @param {boolean} isPartial
 */
function outcome({ kind, refused, steps }, { from, to, losses, lag_seconds: lag, rate_limit_bytes: limit }, isPartial) {
  if (kind === 'failover') {
    const lost = losses.join(', and ') || 'an unknown number of records';
    const note = `If ${from} returns with records that ${to} lacks, you decide what becomes of them when you move back.`;
    return [notice('bad', `This move would lose ${lost}.`, note, ...(isPartial ? ['This figure includes the topics that stay.'] : []))];
  }
  if (kind === 'reverse') return refused ? [] : [notice('good', `Clients stay at ${to}.`)];
  const promise = `This is a planned move: no record that ${from} has accepted is lost.`;
  if (!lag || lag < NOTICEABLE_LAG_SECONDS) return refused ? [] : [notice('good', promise)];
  const wait = `Producers must wait until it has caught up${steps.includes('hold_gateways') ? ', and Strait aborts the move if the gateway has to hold them for too long' : ''}.`;
  const cause = limit ? [`The flow has a rate limit of ${plural(limit, 'byte')} per second, so raise that first.`] : [];
  return [notice('warning', `The copy is ${plural(Math.ceil(lag), 'second')} behind.`, wait, ...cause, ...(refused ? [] : [promise]))];
}

/**
 * What the move does with the records that an earlier failover has left at its destination.
 * @param {Plan} plan
 * @param {Stakes} stakes
 * @param {string} choice
 */
function fateOfUnsent({ kind, refused }, { from, to, has_unsent: hasUnsent, unsent_records: count }, choice) {
  if (refused || !hasUnsent || !['promote', 'failback'].includes(kind)) return [];
  const records = `${count ? plural(count, 'record') : 'the records'} that only ${to} has`;
  if (choice === 'replay') return [notice('warning', `It replays ${records}.`, `Strait produces them at ${from}, behind the newer records, so groups read them out of order.`)];
  const unread = 'Groups that have read newer records never read them.';
  if (choice === 'drop') return [notice('bad', `It gives up ${records}.`, unread, 'Strait does not make sure that they are saved.')];
  return [notice('warning', `It leaves aside ${records}.`, unread, `Strait saves them at ${from}, in topics whose names end in \`.unsent\`.`)];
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
 * @param {string} unsent The value of `--unsent`, if one is chosen.
 */
export async function previewOfPlan(plan, isPartial, unsent) {
  const [stakes, isBack] = [await stakesOf(plan), plan.kind === 'failback'];
  const topics = plan.topics.filter(({ source, target }) => !source.startsWith('__strait_canary.') && !stakes.own_topics?.includes(isBack ? target : source));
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
    ...(refusal ? [notice('bad', 'It would not begin', refusal)] : []),
    ...outcome(plan, stakes, isPartial),
    ...fateOfUnsent(plan, stakes, unsent),
    ...warnings(plan),
    names('topic', [...moving].map(([before, after]) => (before === after ? before : `${before} \u2192 ${after}`))),
    ...(plan.kind === 'reverse' ? [] : [groups ? names('group', groups) : element('p', {}, 'This daemon does not know the groups.')]),
    part('step', element('ol', {}, ...steps), false),
  ];
}
