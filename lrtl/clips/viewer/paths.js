// Draw whole paths, whose format lrtl/clips/shot_data/paths.py describes, and the trails of chosen ids.

const TRAIL_FRAMES = 100; // before the shown frame
const TRAIL_STEP = 2; // frames between the points of a trail
const VEIL = "rgb(0 0 0 / 35%)"; // over the scene, so that paths of any colour stand out
const MARK_RADIUS = 5; // px
const MARK_COLOURS = { gaps: "#ffd400", jumps: "#ff3b30" };

// List the gaps and jumps of some ids, or of all, with their ends in the frame's pixels.
function marksOf(paths, ids) {
  const marks = Object.keys(MARK_COLOURS).flatMap((kind) =>
    (paths?.[kind] ?? []).map(([id, first, x, y, last, u, v]) => {
      const [from, to] = [
        [x, y],
        [u, v],
      ].map((point) => point.map((value) => value * paths.unit));
      return { kind, id, first, last, from, to };
    }),
  );
  return marks.filter(({ id }) => !ids || ids.includes(id));
}

// Draw the paths of some ids, or of all. A gap ends in a ring, and a jump in a cross.
function drawPaths(context, paths, place, ids) {
  const [left, top] = place.point(0, 0);
  const [right, bottom] = place.point(paths.unit, paths.unit);
  const matrix = new DOMMatrix([right - left, 0, 0, bottom - top, left, top]);
  context.fillStyle = VEIL;
  context.fillRect(left, top, ...place.size);
  for (const id of ids ?? Object.keys(paths.lines)) {
    const path = new Path2D();
    path.addPath(new Path2D(paths.lines[id]), matrix);
    stroke(context, path, "rgb(255 255 255 / 55%)", 2.75);
    stroke(context, path, colour(id), 1.75);
  }
  for (const { kind, from, to } of marksOf(paths, ids)) {
    const [x, y] = place.point(...to);
    const r = MARK_RADIUS;
    context.setLineDash([3, 4]);
    stroke(context, new Path2D(`M${place.point(...from)}L${x},${y}`), MARK_COLOURS[kind], 1.5);
    context.setLineDash([]);
    const cross = `M${x - r},${y - r}l${2 * r},${2 * r}m0,${-2 * r}l${-2 * r},${2 * r}`;
    const sign = new Path2D(kind === "jumps" ? cross : "");
    if (kind === "gaps") sign.arc(x, y, r, 0, 2 * Math.PI);
    stroke(context, sign, "#000", 4);
    stroke(context, sign, MARK_COLOURS[kind], 2);
  }
}

const describeMarks = ({ counts }) =>
  [
    counts.gaps && counted(counts.gaps, "gap"),
    counts.jumps && counted(counts.jumps, "jump"),
  ].filter(Boolean);

// Find where some ids were in the frames up to one, as [id, points].
function trailsTo(index, ids) {
  const trails = new Map(ids.map((id) => [id, []]));
  const add = (earlier) => {
    for (const object of objectsAt(shot, earlier, ids))
      trails.get(object.id).push(centreOf(object));
  };
  if (!ids.length) return trails;
  const first = Math.max(index - TRAIL_FRAMES, 0);
  for (let earlier = first - (first % TRAIL_STEP); earlier < index; earlier += TRAIL_STEP)
    add(earlier);
  add(index);
  return trails;
}
