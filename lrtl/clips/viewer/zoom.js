// Place the frame in the stage: whole, around a contact, or as the user zooms and drags it.

const MAX_SCALE = 8; // px of the page for one of a frame, around a contact
const MAX_ZOOMED_SCALE = 24; // likewise, by zooming
const ZOOM_STEP = 2; // of a button or a key
const WHEEL_PIXELS = 200; // of scrolling that double the scale
const MIN_DRAG = 5; // px that make a press a drag, and no click
const pointers = new Map(); // the last position of each that is down
let camera; // the scale and the middle that the user chose, and whether it follows a chosen id
let dragged = 0; // px since the first pointer went down

// Fit a box of the frame, or else all of it, into the stage. Its pixels may not be square.
// A `camera` takes the place of the box.
function placeOf(box, camera) {
  const shown = shot.is_photo
    ? [image.naturalWidth, image.naturalHeight]
    : [video.videoWidth, video.videoHeight];
  const [height, width] = shot.store?.size ?? [shown[1] || 9, shown[0] || 16];
  const aspect = shown[0] ? shown[0] / shown[1] : width / height;
  const stretch = (aspect * height) / width;
  $("#stage").style.setProperty("--aspect", aspect);
  const room = [canvas.clientWidth, canvas.clientHeight];
  const whole = [0, 0, width, height];
  const fit = ([left, top, right, bottom]) =>
    Math.min(room[0] / stretch / (right - left), room[1] / (bottom - top));
  const scale = Math.max(fit(whole), camera?.scale ?? Math.min(fit(box ?? whole), MAX_SCALE));
  const scales = [scale * stretch, scale];
  const size = [width * scales[0], height * scale];
  const [left, top] = (camera?.middle ?? middleOf(box ?? whole)).map((middle, axis) => {
    const spare = room[axis] - size[axis];
    return spare >= 0
      ? spare / 2
      : Math.max(spare, Math.min(0, room[axis] / 2 - middle * scales[axis]));
  });
  const point = (x, y) => [left + x * scales[0], top + y * scale];
  return {
    scale,
    size,
    zoom: scale / fit(whole),
    point,
    box: (corners) => [...point(corners[0], corners[1]), ...point(corners[2], corners[3])],
    inFrame: (x, y) => [(x - left) / scales[0], (y - top) / scale],
  };
}

const stageMiddle = () => [canvas.clientWidth / 2, canvas.clientHeight / 2];

// Scale the view by a factor, and move what is at one point of the stage to another.
function moveView(factor, from, to = from, follows = false) {
  const whole = place.scale / place.zoom;
  const scale = Math.max(
    whole,
    Math.min(place.scale * factor, Math.max(MAX_ZOOMED_SCALE, 4 * whole)),
  );
  const middle = stageMiddle().map(
    (value, axis) => from[axis] + ((value - to[axis]) * place.scale) / scale,
  );
  camera = { scale, middle: place.inFrame(...middle), follows };
  render();
}

const zoomBy = (factor) => moveView(factor, stageMiddle(), stageMiddle(), true);

// After a zoom by button or key, keep the first chosen object in the middle.
function followChosen(objects) {
  const object = camera?.follows && objects.find(({ id }) => id === chosenIds()[0]);
  if (object) camera.middle = middleOf(object.box);
}

function showWhole() {
  camera = visited?.box ? { scale: 0, middle: [0, 0] } : undefined;
  render();
}

// The class also serves browsers that give only videos the full screen, as on an iPhone.
function setFullScreen(isFull) {
  document.body.classList.toggle("full", isFull);
  $("#full").ariaPressed = isFull;
  if (isFull) document.documentElement.requestFullscreen?.().catch(() => {});
  else if (document.fullscreenElement) document.exitFullscreen();
  if (shot && !$("#player").hidden) render();
}

const toggleFullScreen = () => setFullScreen(!document.body.classList.contains("full"));
const positionOf = ({ offsetX, offsetY }) => [offsetX, offsetY];

// Find the middle of the pointers that are down, and the distance of two.
function grip() {
  const [a, b = a] = pointers.values();
  return { middle: middleOf([...a, ...b]), spread: Math.hypot(a[0] - b[0], a[1] - b[1]) || 1 };
}

canvas.onpointerdown = (event) => {
  if (event.button) return;
  if (!pointers.size) dragged = 0;
  pointers.set(event.pointerId, positionOf(event));
  canvas.setPointerCapture(event.pointerId);
};
canvas.onpointermove = (event) => {
  const last = pointers.get(event.pointerId);
  if (!last) return;
  const before = grip();
  pointers.set(event.pointerId, positionOf(event));
  const after = grip();
  dragged += Math.hypot(event.offsetX - last[0], event.offsetY - last[1]);
  const canMove = pointers.size > 1 || place.zoom > 1;
  if (dragged > MIN_DRAG && canMove)
    moveView(after.spread / before.spread, before.middle, after.middle);
};
canvas.onpointerup = canvas.onpointercancel = ({ pointerId }) => pointers.delete(pointerId);
// The wheel alone scrolls the page until the view is zoomed. A pinch on a touchpad sets `ctrlKey`.
canvas.onwheel = (event) => {
  if (
    !(event.ctrlKey || event.metaKey || place.zoom > 1 || document.body.classList.contains("full"))
  )
    return;
  event.preventDefault();
  moveView(2 ** (-event.deltaY / WHEEL_PIXELS), positionOf(event));
};
$("#zoom-in").onclick = () => zoomBy(ZOOM_STEP);
$("#zoom-out").onclick = () => zoomBy(1 / ZOOM_STEP);
$("#whole").onclick = showWhole;
$("#full").onclick = toggleFullScreen;
document.onfullscreenchange = () => document.fullscreenElement || setFullScreen(false);
