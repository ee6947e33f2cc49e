// The page's data, and helpers for frames, elements and the timeline's bars.
// lrtl/clips/page.py joins all scripts into one, so they share their top-level names.

// Names come from users' files, so they enter the page only as text and as encoded URLs.
const $ = (selector) => document.querySelector(selector);
const { shots, colours, min_stability, damage, limits } = JSON.parse($("#data").textContent);
const ON_DISK = location.protocol === "file:";

const url = (...parts) => parts.map(encodeURIComponent).join("/");
const file = (one, ...parts) => url(...(one.folder ?? []), ...parts);
const counted = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
const colour = (id) => `rgb(${colours[(id - 1) % colours.length]})`;
const link = (one) => `#clip=${url(one.name)}`;
// An address changes with its file's content, so that no cache shows ids that have been repaired.
const picture = (one, ending) => `${file(one, one.name + ending)}?${one.revision ?? ""}`;
const stored = (one, ending) =>
  `${file(one, "pipeline", "shots.stores", one.name + ending)}?${one.store.version}`;
// An earlier release stored no outlines, and no video without paint.
const videoOf = (one) => (one.store ? stored(one, "_plain.mp4") : picture(one, ".mp4"));
const isNumber = (text) => /^\d+$/.test(text);
const hasWideIds = (one) => one.objects.length > 0 && one.objects.at(-1).id > colours.length;

// Numbered frames are stated by their count, and regular times by their step.
const series = (length, at) =>
  new Proxy({}, { get: (_, key) => (key === "length" ? length : at(Number(key))) });
for (const one of shots) {
  const { frames, times } = one;
  if (typeof frames === "number")
    one.frames = series(frames, (index) => String(index).padStart(5, "0"));
  if (typeof times === "number") one.times = series(one.frames.length, (index) => index * times);
}

// Find a frame by its name, which may lack leading zeros; -1 if there is none.
function indexOf({ frames }, text) {
  const plain = (name) =>
      name
        .trim()
        .replace(/\.png$/, "")
        .replace(/^0+(?=\d+$)/, ""),
    wanted = plain(text);
  if (Array.isArray(frames))
    return frames.includes(text)
      ? frames.indexOf(text)
      : frames.findIndex((name) => plain(name) === wanted);
  return isNumber(wanted) && Number(wanted) < frames.length ? Number(wanted) : -1;
}

// List the numbers that the frames have in their clip, and so in the CSV table.
function numbersOf(one) {
  if (one.positions) return one.positions;
  const { first = 0, every = 1, damaged = [] } = one.numbers ?? {};
  one.positions = [];
  for (let number = first; one.positions.length < one.frames.length; number += every)
    if (!damaged.some(([from, to]) => from <= number && number <= to)) one.positions.push(number);
  return one.positions;
}

// The video begins at the shot's first frame. Without stored times it has a constant rate.
function timeOf(index, { times, frames }, duration) {
  if (!times) return ((index + 0.5) / frames.length) * duration;
  const start = times[index] - times[0],
    end = index + 1 < times.length ? times[index + 1] - times[0] : duration;
  return Math.min((start + end) / 2, start + 0.5);
}

function frameAt(time, { times, frames }, duration) {
  if (!times) return Math.floor((time / duration) * frames.length);
  let low = 0,
    high = times.length;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (times[middle] - times[0] <= time) low = middle;
    else high = middle;
  }
  return low;
}

function clock(seconds) {
  const total = Math.round(100 * seconds),
    two = (value) => String(Math.floor(value)).padStart(2, "0");
  const hours = Math.floor(total / 360000),
    minutes = Math.floor(total / 6000) % 60;
  return `${hours ? `${hours}:${two(minutes)}` : minutes}:${two((total / 100) % 60)}.${two(total % 100)}`;
}

function withStorage(use) {
  try {
    return use();
  } catch {
    return undefined; // the browser forbids it, or it is full
  }
}

function make(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

const swatch = (id) => make("span", { className: "swatch", style: `background: ${colour(id)}` });

// A bar of the timeline. Each layer is a colour, an SVG path in a box of `width` by 1, and the
// least width of its shapes in pixels.
function track(width, ...layers) {
  const paths = layers.map(
    ([fill, d, least = 1]) =>
      `<path d="${d}" fill="${fill}" stroke="${fill}" stroke-width="${least}" vector-effect="non-scaling-stroke"/>`,
  );
  const innerHTML = `<svg viewBox="0 0 ${width} 1" preserveAspectRatio="none">${paths.join("")}</svg>`;
  return make("span", { className: "track", innerHTML });
}

const spanPath = (spans, lane = 0, lanes = 1) =>
  spans
    .map(([first, last]) => `M${first} ${lane / lanes}H${last + 1}v${1 / lanes}H${first}z`)
    .join("");

const MAX_LANES = 40;

// One bar for all objects. Objects that are never present together share a lane.
function lanesTrack({ objects, frames }) {
  const ends = [],
    paths = new Map();
  const placed = objects
    .toSorted((a, b) => a.spans[0][0] - b.spans[0][0])
    .map((one) => {
      let lane = ends.findIndex((end) => end < one.spans[0][0]);
      if (lane < 0) lane = ends.length < MAX_LANES ? ends.length : ends.indexOf(Math.min(...ends));
      ends[lane] = Math.max(ends[lane] ?? 0, one.spans.at(-1)[1]);
      return [one, lane];
    });
  for (const [{ id, spans }, lane] of placed)
    paths.set(colour(id), (paths.get(colour(id)) ?? "") + spanPath(spans, lane, ends.length));
  return track(frames.length, ...paths);
}

function areaPath(area) {
  const highest = Math.max(...area);
  const bars = area.map((value, x) => (value ? `M${x} 1V${1 - value / highest}h1V1z` : ""));
  return bars.join("");
}
