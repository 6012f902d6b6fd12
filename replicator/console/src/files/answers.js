// What the REST API answers to a change or a dry run, as lines for people.

const MOST_LINES = 20;

const number = (value) => (value === null || value === undefined ? 'unknown' : Number(value).toLocaleString('en'));
const plain = (text) => text.replaceAll('`', '');

function ofPlan(plan) {
  const lines = [];
  const measuredAt = plan.kind === 'failover' && plan.readiness?.loss.measured_at_ms;
  if (measuredAt) lines.push(`Records that the source accepted after ${new Date(measuredAt).toISOString().slice(11, 19)} are not counted.`);
  if (plan.refused) lines.push(`It would not begin: ${plain(plan.refused)}`);
  // The heading has the estimate.
  lines.push(...plan.warnings.filter((warning) => !warning.startsWith('estimate')).map((warning) => `Warning: ${plain(warning)}`));
  for (const group of plan.split_groups) lines.push(`The group ${group} would have to run at both sides.`);
  const renamed = plan.topics.filter(({ source, target }) => source !== target && !source.startsWith('__strait_canary.'));
  for (const { source, target } of renamed) lines.push(`${source} is ${target} at the target`);
  return lines;
}

function ofChange(change) {
  const lines = (change.warnings ?? []).map((warning) => `Warning: ${plain(warning)}`);
  if (change.kind === 'unchanged') lines.push('No value changes.');
  if (change.applied === 'flow_restart' && change.kind === 'changed') lines.push('The flow restarts, and resumes where it stopped.');
  for (const { key, from, to } of change.kind === 'deleted' ? [] : change.settings) {
    const before = change.kind === 'created' ? '' : `${JSON.stringify(from)} \u2192 `;
    lines.push(`${key}: ${before}${JSON.stringify(to)}`);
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

/** What was done, or would be. */
export function linesOf(answer) {
  if ('way_back' in answer) return ofPlan(answer);
  if ('applied' in answer) return ofChange(answer);
  if (answer.groups) return answer.groups.map(({ id, state, reason }) => `${id}: ${state.replaceAll('_', ' ')}${reason ? `, ${reason}` : ''}`);
  if (answer.workers) return answer.workers.map(({ worker, target, share_count }) => `Shards of ${worker} at ${target} until now: ${share_count}`);
  if (Array.isArray(answer.partitions)) return answer.partitions.map(ofPartition);
  return (answer.steps ?? []).filter((step) => step.has_passed === false).map((step) => `Failed: ${step.name}: ${plain(step.found)}`);
}

const element = (name, textContent) => Object.assign(document.createElement(name), { textContent });

/** Shows a heading and lines; `tone` is a class for the heading. */
export function report(place, heading, lines = [], tone = '') {
  const list = (items) => {
    const made = element('ul');
    made.append(...items.map((line) => element('li', line)));
    return made;
  };
  place.replaceChildren(Object.assign(element('p', heading), { className: tone }));
  if (lines.length) place.append(list(lines.slice(0, MOST_LINES)));
  if (lines.length <= MOST_LINES) return;
  const more = element('details');
  more.append(element('summary', `${number(lines.length - MOST_LINES)} more`), list(lines.slice(MOST_LINES)));
  place.append(more);
}

/** Shows the answer to a dry run. That of a failover begins with what it would lose. */
export function reportPreview(place, answer) {
  const lines = linesOf(answer);
  if (answer.kind === 'failover' && 'way_back' in answer) {
    report(place, `Records that would be lost (an estimate): ${number(answer.readiness?.loss.records)}`, lines, 'loss');
  } else {
    report(place, 'It would do this:', lines.length ? lines : ['Exactly what is described above.']);
  }
}
