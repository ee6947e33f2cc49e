// Draw the objects of a frame, with their trails and labels.

const OBJECT_OPACITY = 0.65;
const MARKED_OPACITY = 0.3;
const FOREGROUND_OPACITY = 0.45;
const canvas = $("#drawing");
let drawnLabels = []; // their ids and boxes on the canvas

const showsVideo = (view) => view === "overlay" || view === "paths";

// Make a path through the centres of an object's outer pixels. `place` maps a frame to the canvas.
function pathOf({ rings }, place) {
  const path = new Path2D();
  for (const ring of rings) {
    path.moveTo(...place.point(ring[0][0] + 0.5, ring[0][1] + 0.5));
    for (const [x, y] of ring) path.lineTo(...place.point(x + 0.5, y + 0.5));
    path.closePath();
  }
  return path;
}

// The options are the view, the switches, the marked ids, their trails as [id, points], and the
// ids whose whole paths are shown.
function drawObjects(objects, place, { view, paint, labels, marked, trails, chosen = [] }) {
  const { clientWidth: width, clientHeight: height } = canvas;
  Object.assign(canvas, { width: width * devicePixelRatio, height: height * devicePixelRatio });
  const context = canvas.getContext("2d");
  const paths = objects.map((one) => pathOf(one, place));
  const isOnVideo = showsVideo(view);
  context.scale(devicePixelRatio, devicePixelRatio);
  context.lineJoin = context.lineCap = "round";
  if (!isOnVideo) context.fillRect(...place.point(0, 0), ...place.size);
  if (view === "paths") drawPaths(context, shot.paths, place, chosen.length ? chosen : undefined);
  objects.forEach(({ id }, n) => {
    if (isOnVideo ? !paint : view === "objects" && !id) return;
    context.fillStyle = context.strokeStyle = id && view !== "mask" ? colour(id) : "#fff";
    const isMarked = isOnVideo && marked.includes(id);
    if (isMarked) stroke(context, paths[n], "#fff", 4);
    if (isOnVideo)
      context.globalAlpha = isMarked ? MARKED_OPACITY : id ? OBJECT_OPACITY : FOREGROUND_OPACITY;
    context.fill(paths[n], "evenodd");
    context.globalAlpha = 1;
    if (id || !isOnVideo) stroke(context, paths[n], context.fillStyle, isOnVideo ? 2 : place.scale);
  });
  context.save();
  for (const path of paths.filter((_, n) => marked.includes(objects[n].id))) {
    // no trail covers these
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
  drawnLabels =
    labels && view !== "mask" ? placeLabels(context, objects, paths, place, marked) : [];
  for (const label of drawnLabels) drawLeader(context, label); // first, so that none crosses a number
  for (const label of drawnLabels) drawLabel(context, label, marked.includes(label.id));
  canvas.setAttribute(
    "aria-label",
    `Objects in view: ${
      objects
        .map((one) => one.id)
        .filter(Boolean)
        .join(", ") || "none"
    }`,
  );
}

function stroke(context, path, style, width) {
  Object.assign(context, { strokeStyle: style, lineWidth: width });
  context.stroke(path);
}
