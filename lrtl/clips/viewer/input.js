// Respond to clicks on the picture, to the player's controls and to keys.

const CLICK_RADIUS = 6; // px around an object or a label

// Find the id whose label or object is at a point of the stage, or else nearest to it.
function idAt(x, y) {
  const distanceTo = ({ box: [left, top, width, height] }) =>
    distanceToBox([x, y], [left, top, left + width, top + height]);
  const [label] = drawnLabels.toSorted((a, b) => distanceTo(a) - distanceTo(b));
  if (label && !distanceTo(label)) return label.id;
  const context = make("canvas").getContext("2d");
  context.lineWidth = 2 * CLICK_RADIUS;
  const objects = objectsAt(shot, frame).filter(({ id }) => id);
  const hit =
    objects.find((one) => context.isPointInPath(pathOf(one, place), x, y)) ??
    objects.find((one) => context.isPointInStroke(pathOf(one, place), x, y));
  return hit?.id ?? (label && distanceTo(label) <= CLICK_RADIUS ? label.id : undefined);
}

// Find the gap or jump whose sign is at a point of the stage.
function markAt(x, y) {
  const marks =
    view === "paths" ? marksOf(shot.paths, chosenIds().length ? chosenIds() : undefined) : [];
  return marks.find(({ to }) => {
    const [u, v] = place.point(...to);
    return Math.hypot(u - x, v - y) <= MARK_RADIUS + CLICK_RADIUS / 2;
  });
}

canvas.onclick = ({ offsetX: x, offsetY: y }) => {
  if (dragged > MIN_DRAG) return;
  const mark = markAt(x, y);
  const id = shot.has_ids && idAt(x, y);
  if (mark && mark.last !== frame) {
    setChosen([mark.id]);
    jump(mark.last);
  } else if (id) {
    if (isPlaying) jump(frame);
    choose(id);
  } else if (!shot.is_photo) toggle();
};
$("#play").onclick = toggle;
$("#back").onclick = () => stepBy(-1);
$("#ahead").onclick = () => stepBy(1);
$("#speed").onchange = () => {
  video.playbackRate = $("#speed").value;
};
$("#switches").onchange = render;
$("#typed").oninput = ({ target }) => target.setCustomValidity("");
$("#typed").onchange = ({ target }) => {
  if (!target.value || jumpToText(target.value)) {
    target.value = "";
    target.blur();
  } else {
    target.setCustomValidity(`Type a frame ${frameRange()}.`);
    target.reportValidity();
  }
};
slider.oninput = () => jump(Number(slider.value));
for (const button of $("#views").children) button.onclick = () => setView(button.dataset.view);
// The space bar presses a control that was reached by the keyboard, and plays after a click on one.
document.onclick = ({ target, detail }) => {
  if (detail && target.matches("button, [type=checkbox]")) target.blur();
};
document.onkeydown = (event) => {
  const { target, key } = event;
  if (
    $("#player").hidden ||
    event.altKey ||
    event.ctrlKey ||
    event.metaKey ||
    target.matches("#typed, [type=number]")
  )
    return;
  const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
  if (step) stepBy(step * (event.shiftKey ? 10 : 1));
  else if (key === "+" || key === "=") zoomBy(ZOOM_STEP);
  else if (key === "-") zoomBy(1 / ZOOM_STEP);
  else if (key === "0") showWhole();
  else if (key === "f" && !target.matches("select")) toggleFullScreen();
  else if (key === "Escape") setFullScreen(false);
  else if (key === " " && !target.matches("select, summary, button, [type=checkbox]")) toggle();
  else return;
  event.preventDefault();
};
