// Read the objects of a frame from their outlines, whose format lrtl/clips/shot_data/outlines.py describes.

const FIRST_CODE = 40;
const VERSION_BYTES = 6;

// The outlines are in a script, which a page on disk may load, unlike any other file.
function loadOutlines(one, done) {
  const finish = async ({ target, type }) => {
    target.remove();
    const lines = type === "load" ? window.outlines : undefined;
    window.outlines = undefined;
    one.outlines = Array.isArray(lines) && (await isIntact(lines, one.store)) ? lines : undefined;
    done();
  };
  document.head.append(
    make("script", { src: stored(one, ".js"), onload: finish, onerror: finish }),
  );
}

// Check outlines against the digits of their SHA-256 that begin the store's version.
async function isIntact(lines, { version }) {
  if (!crypto.subtle) return true; // browsers withhold it from a plain HTTP server
  const text = new Blob(lines.map((line) => `${JSON.stringify(line)},\n`));
  const digest = await crypto.subtle.digest("SHA-256", await text.arrayBuffer());
  const bytes = [...new Uint8Array(digest, 0, VERSION_BYTES)];
  return version.startsWith(bytes.map((byte) => byte.toString(16).padStart(2, "0")).join(""));
}

// List the objects of a frame with their present ids, their rings and boxes. The id 0 is none.
// With `ids`, only those are decoded.
function objectsAt(one, index, ids) {
  if (!one.store) return [];
  const edited = one.store.edited[one.frames[index]],
    objects = new Map();
  const changes = edited === undefined ? one.store.changes.filter(([start]) => start <= index) : [];
  for (const text of (edited ?? one.outlines?.[index] ?? "").split("!").filter(Boolean)) {
    const [first, left, top, steps] = text.split(" ");
    const id = changes.reduce(
      (now, [, pairs]) => pairs.find(([old]) => old === now)?.[1] ?? now,
      Number(first),
    );
    if (ids && !ids.includes(id)) continue;
    const ring = [[Number(left), Number(top)]];
    for (const character of steps) {
      const code = character.charCodeAt(0) - FIRST_CODE;
      for (const step of [Math.floor(code / 9), code % 9]) {
        const [x, y] = ring.at(-1);
        ring.push([x + (step % 3) - 1, y + Math.floor(step / 3) - 1]);
      }
    }
    if (!objects.has(id)) objects.set(id, { id, rings: [] });
    objects.get(id).rings.push(ring);
  }
  return [...objects.values()].map((object) => ({
    ...object,
    box: boxAround(object.rings.flat()),
  }));
}

function boxAround(points) {
  const widen = ([left, top, right, bottom], [x, y]) => [
    Math.min(left, x),
    Math.min(top, y),
    Math.max(right, x + 1),
    Math.max(bottom, y + 1),
  ];
  return points.reduce(widen, [Infinity, Infinity, -Infinity, -Infinity]);
}

// Measure the gap between the boxes of two ids in a frame, and their longer sides, as `box_gaps` in
// lrtl/clips/shot_data/measures.py does. Undefined unless the frame has both.
function gapAt(one, index, ids) {
  const [a, b] = objectsAt(one, index, ids).map(({ box }) => box);
  if (!b) return undefined;
  const along = (axis) => Math.max(a[axis], b[axis]) - Math.min(a[axis + 2], b[axis + 2]);
  const sides = [a, b].map(([left, top, right, bottom]) => Math.max(right - left, bottom - top));
  return { gap: Math.max(along(0), along(1)), sides };
}

const middleOf = ([left, top, right, bottom]) => [(left + right) / 2, (top + bottom) / 2];

// Average the points of an object's outline.
function centreOf({ rings }) {
  const points = rings.flat();
  return [0, 1].map(
    (axis) => points.reduce((sum, point) => sum + point[axis], 0) / points.length + 0.5,
  );
}
