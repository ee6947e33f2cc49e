// Draw the objects of a frame from their outlines, whose format lrtl/clips/outlines.py describes.

const FIRST_CODE = 40;
const OBJECT_OPACITY = 0.65, MARKED_OPACITY = 0.3, FOREGROUND_OPACITY = 0.45;
const CELL = 2;  // px of the grid that tells where a label has room
const LABEL_HEIGHT = 14, LABEL_DISTANCES = [3, 8, 14, 22, 32, 44, 60], LABEL_DIRECTIONS = 16;
const canvas = $("#drawing"), occupied = make("canvas");
const lastPlaces = new Map();  // by id, so that a label keeps its side while it has room
let drawnLabels = [];  // their ids and boxes on the canvas

// The outlines are in a script, which a page on disk may load, unlike any other file.
function loadOutlines(one, done) {
  const finish = ({ target, type }) => {
    target.remove();
    one.outlines = type === "load" ? window.outlines : undefined;
    done();
  };
  document.head.append(make("script", { src: stored(one, ".js"), onload: finish, onerror: finish }));
}

// List the objects of a frame with their present ids, their rings and boxes. The id 0 is none.
function objectsAt(one, index) {
  if (!one.store) return [];
  const edited = one.store.edited[one.frames[index]], objects = new Map();
  const changes = edited === undefined ? one.store.changes.filter(([start]) => start <= index) : [];
  for (const text of (edited ?? one.outlines?.[index] ?? "").split("!").filter(Boolean)) {
    const [first, left, top, steps] = text.split(" "), ring = [[Number(left), Number(top)]];
    for (const character of steps) {
      const code = character.charCodeAt(0) - FIRST_CODE;
      for (const step of [Math.floor(code / 9), code % 9]) {
        const [x, y] = ring.at(-1);
        ring.push([x + step % 3 - 1, y + Math.floor(step / 3) - 1]);
      }
    }
    const id = changes.reduce((now, [, pairs]) => pairs.find(([old]) => old === now)?.[1] ?? now, Number(first));
    if (!objects.has(id)) objects.set(id, { id, rings: [] });
    objects.get(id).rings.push(ring);
  }
  return [...objects.values()].map(object => ({ ...object, box: boxAround(object.rings.flat()) }));
}

function boxAround(points) {
  const widen = ([left, top, right, bottom], [x, y]) =>
    [Math.min(left, x), Math.min(top, y), Math.max(right, x + 1), Math.max(bottom, y + 1)];
  return points.reduce(widen, [Infinity, Infinity, -Infinity, -Infinity]);
}

const middleOf = ([left, top, right, bottom]) => [(left + right) / 2, (top + bottom) / 2];

// Make a path through the centres of an object's outer pixels. `place` maps a frame to the canvas.
function pathOf({ rings }, place) {
  const path = new Path2D();
  for (const ring of rings) {
    ring.forEach(([x, y], n) => path[n ? "lineTo" : "moveTo"](...place.point(x + 0.5, y + 0.5)));
    path.closePath();
  }
  return path;
}

// `options` has the view, the switches, the marked ids, and the trails of those as points by id.
function drawObjects(objects, place, { view, paint, labels, marked, trails }) {
  const ratio = devicePixelRatio, { clientWidth: width, clientHeight: height } = canvas;
  Object.assign(canvas, { width: width * ratio, height: height * ratio });
  const context = canvas.getContext("2d"), paths = objects.map(one => pathOf(one, place));
  context.scale(ratio, ratio);
  context.lineJoin = context.lineCap = "round";
  if (view !== "overlay") context.fillRect(...place.point(0, 0), ...place.size);
  objects.forEach(({ id }, n) => {
    if (view === "overlay" ? !paint : view === "objects" && !id) return;
    context.fillStyle = context.strokeStyle = id && view !== "mask" ? colour(id) : "#fff";
    const isMarked = view === "overlay" && marked.includes(id);
    if (isMarked) stroke(context, paths[n], "#fff", 4);
    context.globalAlpha = view !== "overlay" ? 1 : isMarked ? MARKED_OPACITY : id ? OBJECT_OPACITY : FOREGROUND_OPACITY;
    context.fill(paths[n], "evenodd");
    context.globalAlpha = 1;
    if (id || view !== "overlay") stroke(context, paths[n], context.fillStyle, view === "overlay" ? 2 : place.scale);
  });
  context.save();
  for (const path of paths.filter((_, n) => marked.includes(objects[n].id))) {  // no trail covers these
    const outside = new Path2D(path);
    outside.rect(0, 0, width, height);
    context.clip(outside, "evenodd");
  }
  for (const [id, points] of view === "overlay" && paint ? trails : []) {
    const path = new Path2D();
    for (const point of points) path.lineTo(...place.point(...point));
    stroke(context, path, "#fff", 3);
    stroke(context, path, colour(id), 1.5);
  }
  context.restore();
  drawnLabels = labels && view !== "mask" ? placeLabels(context, objects, paths, place, marked) : [];
  for (const label of drawnLabels) drawLeader(context, label);  // first, so that none crosses a number
  for (const label of drawnLabels) drawLabel(context, label, marked.includes(label.id));
  canvas.setAttribute("aria-label", `Objects in view: ${objects.map(one => one.id).filter(Boolean).join(", ") || "none"}`);
}

function stroke(context, path, style, width) {
  Object.assign(context, { strokeStyle: style, lineWidth: width });
  context.stroke(path);
}

// Give each object the nearest label that covers no object and no label, if there is room for one.
function placeLabels(context, objects, paths, place, marked) {
  const columns = occupied.width = Math.ceil(canvas.clientWidth / CELL), rows = occupied.height = Math.ceil(canvas.clientHeight / CELL);
  if (!columns || !rows) return [];
  const grid = occupied.getContext("2d", { willReadFrequently: true });
  grid.scale(1 / CELL, 1 / CELL);
  grid.lineJoin = "round";
  for (const path of paths.filter((_, n) => objects[n].id)) {
    grid.fill(path);
    stroke(grid, path, "#000", Math.max(3, place.scale));
  }
  const cells = new Uint32Array(grid.getImageData(0, 0, columns, rows).data.buffer);
  const rowsOf = ([x, y, width, height]) => Array.from({ length: Math.ceil((y + height) / CELL) - Math.floor(y / CELL) }, (_, n) => {
    const start = (Math.floor(y / CELL) + n) * columns;
    return cells.subarray(start + Math.floor(x / CELL), start + Math.ceil((x + width) / CELL));
  });
  const isInside = (x, y) => x >= 0 && y >= 0 && x <= canvas.clientWidth && y <= canvas.clientHeight;
  const isFree = box => isInside(box[0], box[1]) && isInside(box[0] + box[2], box[1] + box[3]) &&
    rowsOf(box).every(row => row.every(cell => !cell));
  context.font = "600 11px system-ui, sans-serif";
  const ordered = objects.filter(one => one.id).toSorted((a, b) => marked.includes(b.id) - marked.includes(a.id));
  return ordered.flatMap(({ id, rings }) => {
    const width = Math.ceil(context.measureText(id).width) + 6;
    const ends = endsOf(rings.reduce((a, b) => a.length >= b.length ? a : b), place);
    const count = LABEL_DISTANCES.length * LABEL_DIRECTIONS, last = lastPlaces.get(id);
    for (const choice of [...last < LABEL_DIRECTIONS ? [last] : [], ...Array(count).keys()]) {
      const { point, dx, dy } = ends[choice % LABEL_DIRECTIONS], distance = LABEL_DISTANCES[Math.floor(choice / LABEL_DIRECTIONS)];
      const reach = distance + CELL + (Math.abs(dx) * width + Math.abs(dy) * LABEL_HEIGHT) / 2;
      const box = [Math.round(point[0] + reach * dx - width / 2), Math.round(point[1] + reach * dy - LABEL_HEIGHT / 2), width, LABEL_HEIGHT];
      if (!isInside(...point) || !isFree(box)) continue;
      for (const row of rowsOf(box)) row.fill(1);
      lastPlaces.set(id, choice);
      return [{ id, box, point }];
    }
    return [];
  });
}

// Find a ring's outermost point on the canvas in each direction, beginning at the top.
function endsOf(ring, place) {
  return Array.from({ length: LABEL_DIRECTIONS }, (_, n) => {
    const angle = 2 * Math.PI * n / LABEL_DIRECTIONS, dx = Math.sin(angle), dy = -Math.cos(angle);
    const [x, y] = ring.reduce((a, b) => (b[0] - a[0]) * dx + (b[1] - a[1]) * dy > 0 ? b : a);
    return { point: place.point(x + 0.5, y + 0.5), dx, dy };
  });
}

function drawLeader(context, { id, box, point }) {
  const [x, y, width, height] = box, line = new Path2D();
  line.moveTo(...point);
  line.lineTo(Math.max(x, Math.min(x + width, point[0])), Math.max(y, Math.min(y + height, point[1])));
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
