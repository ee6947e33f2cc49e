// Put each object's id beside it, where it covers nothing.

const CELL = 2; // px of the grid that tells where a label has room
const LABEL_HEIGHT = 14;
const LABEL_DISTANCES = [3, 8, 14, 22, 32, 44, 60];
const LABEL_DIRECTIONS = 16;
const occupied = make("canvas");
const lastPlaces = new Map(); // by id, so that a label keeps its side while it has room

// Give each object the nearest label that covers no object and no label, if there is room for one.
// A place that is nearer to another object is the last resort.
function placeLabels(context, objects, paths, place, marked) {
  const columns = Math.ceil(canvas.clientWidth / CELL);
  const rows = Math.ceil(canvas.clientHeight / CELL);
  Object.assign(occupied, { width: columns, height: rows });
  if (!columns || !rows) return [];
  const grid = occupied.getContext("2d", { willReadFrequently: true });
  grid.scale(1 / CELL, 1 / CELL);
  grid.lineJoin = "round";
  for (const path of paths.filter((_, n) => objects[n].id)) {
    grid.fill(path);
    stroke(grid, path, "#000", Math.max(3, place.scale));
  }
  const cells = new Uint32Array(grid.getImageData(0, 0, columns, rows).data.buffer);
  const rowsOf = ([x, y, width, height]) =>
    Array.from({ length: Math.ceil((y + height) / CELL) - Math.floor(y / CELL) }, (_, n) => {
      const start = (Math.floor(y / CELL) + n) * columns;
      return cells.subarray(start + Math.floor(x / CELL), start + Math.ceil((x + width) / CELL));
    });
  const isInside = (x, y) =>
    x >= 0 && y >= 0 && x <= canvas.clientWidth && y <= canvas.clientHeight;
  const isFree = (box) =>
    isInside(box[0], box[1]) &&
    isInside(box[0] + box[2], box[1] + box[3]) &&
    rowsOf(box).every((row) => row.every((cell) => !cell));
  context.font = "600 11px system-ui, sans-serif";
  const ordered = objects
    .filter((one) => one.id)
    .toSorted((a, b) => marked.includes(b.id) - marked.includes(a.id));
  const boxes = new Map(ordered.map(({ id, box }) => [id, place.box(box)]));
  const isNearest = (id, [x, y, width, height]) => {
    const middle = [x + width / 2, y + height / 2];
    const own = distanceToBox(middle, boxes.get(id));
    return boxes.values().every((box) => distanceToBox(middle, box) >= own);
  };
  return ordered.flatMap(({ id, rings }) => {
    if (!isInView(boxes.get(id))) return [];
    const width = Math.ceil(context.measureText(id).width) + 6;
    const ends = endsOf(
      rings.reduce((a, b) => (a.length >= b.length ? a : b)),
      place,
    );
    let label;
    for (const other of placesFor(id, ends, width)) {
      if (!isInside(...other.point) || !isFree(other.box)) continue;
      const isBest = isNearest(id, other.box);
      if (isBest || !label) label = other;
      if (isBest) break;
    }
    if (!label) return [];
    for (const row of rowsOf(label.box)) row.fill(1);
    lastPlaces.set(id, label.choice);
    return [label];
  });
}

// Yield the places for a label, the nearest first, given the ends of its object.
function* placesFor(id, ends, width) {
  const last = lastPlaces.get(id);
  const choices = Array(LABEL_DISTANCES.length * LABEL_DIRECTIONS).keys();
  for (const choice of last < LABEL_DIRECTIONS ? [last, ...choices] : choices) {
    const { point, dx, dy } = ends[choice % LABEL_DIRECTIONS];
    const distance = LABEL_DISTANCES[Math.floor(choice / LABEL_DIRECTIONS)];
    const reach = distance + CELL + (Math.abs(dx) * width + Math.abs(dy) * LABEL_HEIGHT) / 2;
    const corner = [point[0] + reach * dx - width / 2, point[1] + reach * dy - LABEL_HEIGHT / 2];
    yield { id, point, choice, box: [...corner.map(Math.round), width, LABEL_HEIGHT] };
  }
}

const distanceToBox = ([x, y], [left, top, right, bottom]) =>
  Math.hypot(Math.max(left - x, 0, x - right), Math.max(top - y, 0, y - bottom));

const isInView = ([left, top, right, bottom]) =>
  right > 0 && bottom > 0 && left < canvas.clientWidth && top < canvas.clientHeight;

// Count the objects in view for whose labels there was no room.
function countUnlabelled(objects, place) {
  const labelled = new Set(drawnLabels.map(({ id }) => id));
  return objects.filter(({ id, box }) => id && !labelled.has(id) && isInView(place.box(box)))
    .length;
}

// Find a ring's outermost point on the canvas in each direction, beginning at the top.
function endsOf(ring, place) {
  return Array.from({ length: LABEL_DIRECTIONS }, (_, n) => {
    const angle = (2 * Math.PI * n) / LABEL_DIRECTIONS,
      dx = Math.sin(angle),
      dy = -Math.cos(angle);
    const [x, y] = ring.reduce((a, b) => ((b[0] - a[0]) * dx + (b[1] - a[1]) * dy > 0 ? b : a));
    return { point: place.point(x + 0.5, y + 0.5), dx, dy };
  });
}

function drawLeader(context, { id, box, point }) {
  const [x, y, width, height] = box,
    line = new Path2D();
  line.moveTo(...point);
  line.lineTo(
    Math.max(x, Math.min(x + width, point[0])),
    Math.max(y, Math.min(y + height, point[1])),
  );
  stroke(context, line, "#fff", 2.5);
  stroke(context, line, colour(id), 1);
}

function drawLabel(context, { id, box }, isMarked) {
  const [x, y, width, height] = box;
  context.fillStyle = colour(id);
  context.fillRect(...box);
  context.fillStyle = isMarked ? "#ffe45c" : "#fff";
  context.fillRect(x + 1, y + 1, width - 2, height - 2);
  Object.assign(context, { fillStyle: "#000", textAlign: "center", textBaseline: "middle" });
  context.fillText(id, x + width / 2, y + height / 2 + 0.5);
}
