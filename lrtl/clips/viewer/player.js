// Play one shot, and choose between it and the overview.

const OVERVIEW_FROM = 2;  // clips
const MAX_SCALE = 8;  // px of the page for one of an enlarged frame
const STEP_MS = 80;  // between two frames that are played without a video or times
const CLICK_RADIUS = 6;  // px around an object
const video = $("#stage video"), image = $("#stage img"), slider = $("#frame");
const messages = new Map();  // that stand over the picture, by their subject
let shot, view = "overlay", place;
let frame = 0, wanted = 0;  // the frame that is shown, and the one to show next
let isPlaying = false, hasJumped = false, timer;

const hasVideo = () => !shot.is_photo && !video.error;
const isVideoReady = () => hasVideo() && video.readyState > 0 && video.className !== "loading";

function say(subject, text = "") {
  messages.set(subject, text);
  $("#status").textContent = [...messages.values()].filter(Boolean).join(" ");
}

// Fit a box of the frame, or else all of it, into the stage. Its pixels may not be square.
function placeOf(box) {
  const shown = shot.is_photo ? [image.naturalWidth, image.naturalHeight] : [video.videoWidth, video.videoHeight];
  const [height, width] = shot.store?.size ?? [shown[1] || 9, shown[0] || 16];
  const aspect = shown[0] ? shown[0] / shown[1] : width / height, stretch = aspect * height / width;
  $("#stage").style.setProperty("--aspect", aspect);
  const room = [canvas.clientWidth, canvas.clientHeight], whole = [0, 0, width, height];
  const fit = ([left, top, right, bottom]) => Math.min(room[0] / stretch / (right - left), room[1] / (bottom - top));
  const scale = Math.max(fit(whole), Math.min(fit(box ?? whole), MAX_SCALE)), scales = [scale * stretch, scale];
  const size = [width * scales[0], height * scale];
  const [left, top] = middleOf(box ?? whole).map((middle, axis) => {
    const spare = room[axis] - size[axis];
    return spare >= 0 ? spare / 2 : Math.max(spare, Math.min(0, room[axis] / 2 - middle * scales[axis]));
  });
  return { scale, size, point: (x, y) => [left + x * scales[0], top + y * scale] };
}

// Draw the frame whose picture is there, and name it.
function render() {
  const contact = followStops(), objects = objectsAt(shot, frame), name = shot.frames[frame];
  describeContact(contact);
  place = placeOf($("#zoom").checked ? contact?.box : undefined);
  const [left, top] = place.point(0, 0), [width, height] = place.size;
  $("#picture").style.cssText = `left: ${left}px; top: ${top}px; width: ${width}px; height: ${height}px`;
  const switches = { paint: $("#paint").checked, labels: $("#labels").checked };
  const marks = { marked: [...contact?.ids ?? [], ...chosenIds()], trails: contact?.trails ?? [] };
  drawObjects(shot.is_photo && view === "overlay" ? [] : objects, place, { view, ...switches, ...marks });
  const number = shot.numbers && numbersOf(shot)[frame], bar = $("#shot-rows .track");
  const isNamed = number !== undefined && !shot.is_photo && Number(name) !== number;
  $("output").value = name;
  $("#count").textContent = [isNamed && `(frame ${number})`, shot.times && `at ${clock(shot.times[frame])}`].filter(Boolean).join(" ");
  $("#playhead").style.left = `calc(var(--labels) + ${bar.clientWidth * (frame + 0.5) / shot.frames.length}px)`;
  showCommand();
}

function show(index) {
  slider.value = frame = wanted = index;
  render();
}

// Pause at a frame. It is drawn once the video has it, so that no paint lies on another picture.
function jump(index) {
  pause();
  hasJumped = true;
  slider.value = wanted = Math.max(0, Math.min(shot.frames.length - 1, index));
  say("frame");
  followStops();
  if (isVideoReady()) video.currentTime = timeOf(wanted, shot, video.duration); else show(wanted);
  clearTimeout(jump.timer);  // browsers limit how often the address may change
  jump.timer = setTimeout(() => history.replaceState(null, "", `${link(shot)}&frame=${url(shot.frames[wanted])}`), 100);
}

// Go to a frame by its name, or by its number in the CSV table, which may be that of another shot.
function jumpToText(text) {
  const named = indexOf(shot, text), number = isNumber(text.trim()) ? Number(text) : NaN;
  if (named >= 0) return jump(named), true;
  const isOfClip = one => one.numbers && one.source === shot.source && one.name.replace(/_\d+$/, "") === shot.name.replace(/_\d+$/, "");
  const has = one => one.numbers.first <= number && number < numbersOf(one).at(-1) + one.numbers.every;
  const other = [shot, ...shots].filter(isOfClip).find(has);
  if (!other) return false;
  const index = numbersOf(other).findLastIndex(position => position <= number);
  if (other !== shot) showShot(shots.indexOf(other), other.frames[index]);
  jump(index);
  if (numbersOf(shot)[index] !== number) say("frame", `Frame ${number} was not segmented; this is the one before it.`);
  return true;
}

const frameRange = () => `from ${shot.frames[0]} to ${shot.frames[shot.frames.length - 1]}`;

function play() {
  isPlaying = true;
  $("#play").textContent = "Pause";
  if (!hasVideo()) {
    clearInterval(timer);
    timer = setInterval(() => show((frame + 1) % shot.frames.length), STEP_MS / $("#speed").value);
  } else if (isVideoReady()) video.play().catch(() => {});
}

function pause() {
  isPlaying = false;
  $("#play").textContent = "Play";
  clearInterval(timer);
  video.pause();
}

function followVideo(_, { mediaTime }) {
  video.requestVideoFrameCallback(followVideo);
  const margin = 0.002;  // s by which the video's times may be rounded down
  if (isPlaying) show(Math.min(frameAt(mediaTime + margin, shot, video.duration), shot.frames.length - 1));
}

function setView(name) {
  view = name;
  $("#picture").className = view === "overlay" ? "" : "unseen";
  for (const button of $("#views").children) button.setAttribute("aria-pressed", button.dataset.view === view);
  render();
}

function showShot(index, start) {
  if (shot) shot.outlines = undefined;  // those of many long clips would fill the memory
  const one = shot = shots[index];
  messages.clear();
  say("video", one.is_photo ? "" : "Loading the video…");
  describeShot(index);
  describeRepairs();
  listStops();
  slider.max = one.frames.length - 1;
  frame = wanted = slider.value = 0;
  hasJumped = false;
  $("#views").hidden = !one.store;
  $("#switches").hidden = !one.store || one.is_photo;
  $("#speed").hidden = video.hidden = $("#play").parentElement.hidden = one.is_photo;
  image.hidden = !one.is_photo;
  if (video.src.startsWith("blob:")) URL.revokeObjectURL(video.src);
  video.className = "loading";
  if (one.is_photo) image.src = picture(one, ".png"); else video.src = videoOf(one);
  setView("overlay");
  if (one.store) {
    say("outlines", "Loading the objects…");
    loadOutlines(one, () => {
      if (one !== shot) return;
      say("outlines", one.outlines ? "" : "The file of the objects' outlines is missing.");
      render();
    });
  }
  if (start !== undefined) openFrame(start);
  else if (!one.is_photo && !matchMedia("(prefers-reduced-motion: reduce)").matches) play();
}

function openFrame(text) {
  if (!jumpToText(text)) say("frame", `There is no frame ${text}; this clip has those ${frameRange()}.`);
}

// A browser cannot seek in a video from a server without ranges, so it gets the whole file first.
async function loadWhole() {
  const one = shot, blob = await (await fetch(video.src)).blob();
  if (one === shot) video.src = URL.createObjectURL(blob);
}

const toggle = () => isPlaying ? jump(frame) : play();
video.requestVideoFrameCallback(followVideo);
video.onloadedmetadata = () => {
  const canSeek = video.seekable.length && video.seekable.end(0) > 0;
  if (!canSeek && video.src.startsWith("http")) return loadWhole().catch(video.onerror);
  video.className = "";
  video.playbackRate = $("#speed").value;
  video.currentTime = timeOf(wanted, shot, video.duration);
  if (isPlaying) play();
};
video.onseeked = () => {
  say("video");
  if (!video.seeking && !isPlaying) show(wanted);
};
video.onended = () => isPlaying && play();  // with `loop`, a jump to the last frame would wrap around
video.onerror = () => {
  say("video", "The video is missing, or this browser cannot play H.264. Repeat the command that wrote it.");
  pause();
  setView(shot.store ? "objects" : "overlay");
};
image.onload = window.onresize = () => shot && render();
image.onerror = () => say("video", `${shot.name}.png is missing.`);
canvas.onclick = ({ offsetX: x, offsetY: y }) => {
  const context = make("canvas").getContext("2d");
  context.lineWidth = 2 * CLICK_RADIUS;
  const objects = isPlaying || !shot.has_ids ? [] : objectsAt(shot, frame).filter(({ id }) => id);
  const hit = objects.find(one => context.isPointInPath(pathOf(one, place), x, y)) ??
    objects.find(one => context.isPointInStroke(pathOf(one, place), x, y));
  if (hit) choose(hit.id); else if (!shot.is_photo) toggle();
};
$("#play").onclick = toggle;
$("#back").onclick = () => jump(wanted - 1);
$("#ahead").onclick = () => jump(wanted + 1);
$("#speed").onchange = () => video.playbackRate = $("#speed").value;
$("#switches").onchange = render;
$("#typed").oninput = ({ target }) => target.setCustomValidity("");
$("#typed").onchange = ({ target }) => {
  if (!target.value || jumpToText(target.value)) return void (target.value = "", target.blur());
  target.setCustomValidity(`Type a frame ${frameRange()}.`);
  target.reportValidity();
};
slider.oninput = () => jump(Number(slider.value));
for (const button of $("#views").children) button.onclick = () => setView(button.dataset.view);
// The space bar presses a control that was reached by the keyboard, and plays after a click on one.
document.onclick = ({ target, detail }) => void (detail && target.matches("button, [type=checkbox]") && target.blur());
document.onkeydown = event => {
  const { target, key } = event;
  if ($("#player").hidden || event.altKey || event.ctrlKey || event.metaKey || target.matches("#typed, [type=number]")) return;
  const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
  if (step) jump(wanted + step * (event.shiftKey ? 10 : 1));
  else if (key === " " && !target.matches("select, summary, button, [type=checkbox]")) toggle();
  else return;
  event.preventDefault();
};

function route() {
  clearTimeout(jump.timer);
  const asked = new URLSearchParams(location.hash.slice(1)), start = asked.get("frame") ?? undefined;
  let index = shots.findIndex(one => one.name === asked.get("clip"));
  if (index < 0 && location.hash !== "#all" && shots.length < OVERVIEW_FROM && !damage.length) index = 0;
  $("#overview").hidden = index >= 0;
  $("#player").hidden = index < 0;
  pause();
  if (index < 0) return showOverview();
  if (shots[index] === shot && start !== undefined && !shot.is_photo) return openFrame(start);
  showShot(index, start);
  scrollTo(0, 0);
}

window.onhashchange = route;
route();
