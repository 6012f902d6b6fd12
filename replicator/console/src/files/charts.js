// Draws the charts of a page with uPlot, from the data that the daemon puts beside them.

const HEIGHT = 150;
/** A new daemon has few points; its charts span this many seconds, and grow until they fill the range. */
const SHORTEST_SPAN = 60;
const TIME_STEPS = [10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600];
const DURATION_STEPS = [0.5, 1, 2, 5, ...TIME_STEPS, 7200, 21600, 43200, ...[1, 2, 7, 30, 365, 3650].map((days) => days * 86400)];
const WHOLE_STEPS = Array.from({ length: 19 }, (_, power) => [1, 2, 5].map((digit) => digit * 10 ** power)).flat();

const exact = new Intl.NumberFormat('en', { maximumFractionDigits: 1 }).format;
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 }).format;
const clock = (seconds) => new Date(seconds * 1000).toISOString().slice(11, 19);

/** A value in the largest unit that it reaches. */
const scaled = (units) => (value) => {
  const [size, name] = units.findLast(([least]) => value >= least) ?? units[0];
  return `${exact(value / size)} ${name}`;
};
const duration = scaled([[1, 's'], [60, 'min'], [3600, 'h'], [86400, 'd']]);
const bytes = scaled([[1, 'B'], [1e3, 'kB'], [1e6, 'MB'], [1e9, 'GB']]);

const UNITS = {
  seconds: { tick: duration, value: duration, steps: DURATION_STEPS },
  records: { tick: compact, value: exact, steps: WHOLE_STEPS },
  rate: { tick: compact, value: (rate) => `${exact(rate)}/s`, steps: [0.5, ...WHOLE_STEPS] },
  bytes: { tick: bytes, value: (rate) => `${bytes(rate)}/s`, steps: WHOLE_STEPS },
};

/** By the element that each is drawn in. */
const plots = new Map();
const resizes = new ResizeObserver((entries) => {
  for (const { target } of entries) plots.get(target)?.setSize({ width: target.clientWidth, height: HEIGHT });
});
const colour = (name) => () => getComputedStyle(document.documentElement).getPropertyValue(name).trim();

function create(place, unit, data) {
  const reading = Object.assign(document.createElement('output'), { className: 'reading' });
  const read = ({ cursor: { idx }, data: [times, values] }) => {
    const value = values[idx];
    reading.textContent = value === undefined ? '' : `${value === null ? 'unknown' : unit.value(value)} at ${clock(times[idx])}`;
  };
  const line = { stroke: colour('--line'), width: 1 };
  const axis = { stroke: colour('--quiet'), font: '11px system-ui, sans-serif', grid: line, ticks: { ...line, size: 4 }, gap: 3 };
  const options = {
    width: place.clientWidth,
    height: HEIGHT,
    padding: [10, 26, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'history' } },
    scales: {
      x: { time: false, range: (_, first, last) => [Math.min(first, last - SHORTEST_SPAN), last] },
      y: { range: (_, least, most) => [0, Math.max(most * 1.1, 1)] },
    },
    axes: [
      { ...axis, size: 24, space: 64, incrs: TIME_STEPS, values: (_, ticks, index, space, step) => ticks.map((tick) => clock(tick).slice(0, step < 60 ? 8 : 5)) },
      { ...axis, size: 52, space: 28, incrs: unit.steps, values: (_, ticks) => ticks.map(unit.tick) },
    ],
    series: [{}, { stroke: colour('--accent'), fill: colour('--area'), width: 1.75, points: { size: 4, fill: colour('--accent') } }],
    hooks: { setCursor: [read] },
  };
  plots.set(place, new uPlot(options, data, place));
  place.append(reading);
  resizes.observe(place);
}

/** Draws new charts, updates the others, and forgets those that have left the page. */
export function drawCharts() {
  for (const [place, plot] of plots) {
    if (place.isConnected) continue;
    resizes.unobserve(place);
    plot.destroy();
    plots.delete(place);
  }
  for (const figure of document.querySelectorAll('figure[data-values]')) {
    const { times, now } = figure.closest('[data-times]').dataset;
    const data = times === '[]' ? [[Number(now)], [null]] : [JSON.parse(times), JSON.parse(figure.dataset.values)];
    const place = figure.querySelector('[data-drawn]');
    if (plots.has(place)) plots.get(place).setData(data);
    else create(place, UNITS[figure.dataset.unit], data);
  }
}

matchMedia('(prefers-color-scheme: dark)').addEventListener('change', drawCharts);
