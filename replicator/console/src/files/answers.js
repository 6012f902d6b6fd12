// What the REST API answers to a change or a dry run, as lines for people.

import { element, prose } from './elements.js';

const MOST_LINES = 20;

const number = (value) => (value === null || value === undefined ? 'unknown' : Number(value).toLocaleString('en'));
const time = (ms) => new Date(ms).toISOString().replace(/\.\d+/, '');
const plain = (text) => text.replaceAll('`', '');

function ofChange(change) {
  const lines = (change.warnings ?? []).map((warning) => `Warning: ${plain(warning)}`);
  if (change.kind === 'unchanged') lines.push('No value changes.');
  if (change.applied === 'flow_restart' && change.kind === 'changed') lines.push('The flow restarts, and resumes where it stopped.');
  for (const { key, from, to } of change.kind === 'deleted' ? [] : change.settings) {
    const before = change.kind === 'created' ? '' : `${JSON.stringify(from)} \u2192 `;
    if (key !== 'paused_until_ms') lines.push(`${key}: ${before}${JSON.stringify(to)}`);
    else if (to) lines.push(`The flow resumes at ${time(to)}.`);
  }
  if (change.kind === 'created' && !change.topics) lines.push('Warning: the source did not answer, so the topics are not known.');
  if (change.kind === 'created' && change.topics?.added.length === 0) lines.push('Warning: no topic of the source matches.');
  for (const { topic, remote_topic } of change.topics?.added ?? []) lines.push(`${topic} is copied as ${remote_topic}`);
  for (const { topic } of change.topics?.removed ?? []) lines.push(`${topic} is no longer copied`);
  return lines;
}

function ofPartition(one) {
  const copied = one.copied_again ? `, offsets copied again: ${number(one.copied_again)}` : '';
  const skipped = one.skipped ? `, offsets never copied: ${number(one.skipped)}` : '';
  return `${one.topic} ${one.partition}: ${number(one.from_offset)} \u2192 ${number(one.to_offset)}${copied}${skipped}`;
}

function ofRescue({ restored_records, renumbered_records, saved_records, saved_topic, rereading_groups = [] }) {
  return [
    restored_records > 0 && `Records that are produced at the source: ${number(restored_records)}`,
    renumbered_records > 0 && `Those of them that get new offsets: ${number(renumbered_records)}`,
    saved_topic && `Records that are saved in ${saved_topic} at the target: ${number(saved_records)}`,
    rereading_groups.length > 0 && `Groups that read restored records again: ${rereading_groups.join(', ')}`,
  ].filter(Boolean);
}

function ofDeletion({ topic, remote_topic, remote_offsets, source_offsets }) {
  const copied = source_offsets ? [`${topic} is copied again, offsets: ${number(source_offsets)}`] : [];
  return [`${remote_topic} is deleted at the target, offsets: ${number(remote_offsets)}`, ...copied];
}

/** Those of a drill. */
export const failedSteps = (answer) => (answer.steps ?? []).filter((step) => step.has_passed === false);

/** What was done, or would be. */
export function linesOf(answer) {
  if ('remote_offsets' in answer) return [...ofRescue(answer), ...ofDeletion(answer)];
  if ('applied' in answer) return ofChange(answer);
  if (answer.groups) return answer.groups.map(({ id, state, reason }) => `${id}: ${state.replaceAll('_', ' ')}${reason ? `, ${reason}` : ''}`);
  if (answer.workers) return answer.workers.map(({ worker, target, share_count }) => `Shards of ${worker} at ${target} until now: ${share_count}`);
  if (Array.isArray(answer.partitions)) return answer.partitions.map(ofPartition);
  return failedSteps(answer).map((step) => `${step.name}: ${plain(step.found)}`);
}

/** Shows a heading and lines; `tone` is a class for the heading. */
export function report(place, heading, lines = [], tone = '') {
  const list = (items) => {
    const made = element('ul');
    made.append(...items.map((line) => element('li', {}, line)));
    return made;
  };
  place.replaceChildren(element('p', { className: tone }, ...prose(heading)));
  if (lines.length) place.append(list(lines.slice(0, MOST_LINES)));
  if (lines.length <= MOST_LINES) return;
  const more = element('details');
  more.append(element('summary', {}, `${number(lines.length - MOST_LINES)} more`), list(lines.slice(MOST_LINES)));
  place.append(more);
}

/** Shows the lines of a dry run. */
export const reportPreview = (place, lines) => report(place, lines.length ? 'It would do this:' : 'Strait would accept this request.', lines);
