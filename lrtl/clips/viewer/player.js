// Play one shot.

const STEP_MS = 80; // between two frames that are played without a video or times
const ADDRESS_MS = 100; // after a jump, because browsers limit how often the address may change
const video = $("#stage video"),
  image = $("#stage img"),
  slider = $("#frame");
const messages = new Map(); // that stand over the picture, by their subject
let shot,
  view = "overlay",
  place;
let frame = 0,
  wanted = 0; // the frame that is shown, and the one to show next
let isPlaying = false,
  hasJumped = false,
  timer;

const hasVideo = () => !shot.is_photo && !video.error;
const isVideoReady = () => hasVideo() && video.readyState > 0 && video.className !== "loading";

function say(subject, text = "") {
  messages.set(subject, text);
  $("#status").textContent = [...messages.values()].filter(Boolean).join(" ");
}

// Draw the frame whose picture is there, and name it.
function render() {
  const contact = followStops();
  const objects = objectsAt(shot, frame);
  const name = shot.frames[frame];
  describeStop(visited);
  const chosen = chosenIds();
  followChosen(objects);
  place = placeOf($("#zoom").checked && view !== "paths" ? contact?.box : undefined, camera);
  const [left, top] = place.point(0, 0),
    [width, height] = place.size;
  $("#picture").style.cssText =
    `left: ${left}px; top: ${top}px; width: ${width}px; height: ${height}px`;
  $("#whole").disabled = $("#zoom-out").disabled = place.zoom <= 1;
  canvas.classList.toggle("zoomed", place.zoom > 1);
  const switches = { paint: $("#paint").checked, labels: $("#labels").checked };
  const marked = [...(contact?.ids ?? []), ...chosen];
  const trails = [
    ...(contact?.trails ?? []),
    ...trailsTo(
      frame,
      chosen.filter((id) => !contact?.ids.includes(id)),
    ),
  ];
  const drawn = shot.is_photo && view === "overlay" ? [] : objects;
  drawObjects(drawn, place, { view, ...switches, marked, trails, chosen });
  const unlabelled = switches.labels && view !== "mask" ? countUnlabelled(drawn, place) : 0;
  $("#crowded").textContent = unlabelled
    ? `No room for ${counted(unlabelled, "label")}: zoom in`
    : "";
  describeChosen(chosen);
  describeBreak();
  const number = shot.numbers && numbersOf(shot)[frame],
    bar = $("#shot-rows .track");
  const isNamed = number !== undefined && !shot.is_photo && Number(name) !== number;
  $("output").value = name;
  $("#count").textContent = [
    isNamed && `(frame ${number})`,
    shot.times && `at ${clock(shot.times[frame])}`,
  ]
    .filter(Boolean)
    .join(" ");
  $("#playhead").style.left =
    `calc(var(--labels) + ${(bar.clientWidth * (frame + 0.5)) / shot.frames.length}px)`;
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
  if (isVideoReady()) seek();
  else show(wanted);
  clearTimeout(jump.timer);
  jump.timer = setTimeout(updateAddress, ADDRESS_MS);
}

function seek() {
  video.currentTime = timeOf(wanted, shot, video.duration);
  const isBeyond = shot.times && shot.times[wanted] - shot.times[0] > video.duration;
  const remedy = `Delete ${shot.name}_plain.mp4 in pipeline/shots.stores, and repeat the command that wrote it.`;
  say("end", isBeyond ? `The video ends too early, so this is an earlier picture. ${remedy}` : "");
}

function updateAddress() {
  const contact = visited?.key ? `&contact=${visited.key}` : "";
  history.replaceState(null, "", `${link(shot)}${contact}&frame=${url(shot.frames[wanted])}`);
}

// Go to a frame by its name, or by its number in the CSV table, which may be that of another shot.
function jumpToText(text) {
  const named = indexOf(shot, text),
    number = isNumber(text.trim()) ? Number(text) : NaN;
  if (named >= 0) {
    jump(named);
    return true;
  }
  const isOfClip = (one) => one.numbers && isOfSameClip(one);
  const has = (one) =>
    one.numbers.first <= number && number < numbersOf(one).at(-1) + one.numbers.every;
  const other = [shot, ...shots].filter(isOfClip).find(has);
  if (!other) return false;
  const index = numbersOf(other).findLastIndex((position) => position <= number);
  if (other !== shot) showShot(shots.indexOf(other), other.frames[index]);
  jump(index);
  if (numbersOf(shot)[index] !== number)
    say("frame", `Frame ${number} was not segmented; this is the one before it.`);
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
  const margin = 0.002; // s by which the video's times may be rounded down
  if (!isPlaying) return;
  show(Math.min(frameAt(mediaTime + margin, shot, video.duration), shot.frames.length - 1));
  skipPause();
}

function setView(name) {
  view = name;
  $("#picture").className = showsVideo(view) ? "" : "unseen";
  for (const button of $("#views").children)
    button.setAttribute("aria-pressed", button.dataset.view === view);
  render();
}

function showShot(index, start, contact) {
  if (shot) shot.outlines = undefined; // those of many long clips would fill the memory
  const one = shots[index];
  shot = one;
  camera = undefined;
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
  $("[data-view=paths]").hidden = !one.paths;
  $("#speed").hidden = video.hidden = $("#steps").hidden = $("#position").hidden = one.is_photo;
  image.hidden = !one.is_photo;
  if (video.src.startsWith("blob:")) URL.revokeObjectURL(video.src);
  video.className = "loading";
  if (one.is_photo) image.src = picture(one, ".png");
  else video.src = videoOf(one);
  setView("overlay");
  if (one.store) {
    say("outlines", "Loading the objects…");
    loadOutlines(one, () => {
      if (one !== shot) return;
      const remedy = "Repeat the command that wrote them.";
      say("outlines", one.outlines ? "" : `The outlines are missing or damaged. ${remedy}`);
      render();
    });
  }
  if (start !== undefined) openFrame(start, contact);
  else if (!one.is_photo && !matchMedia("(prefers-reduced-motion: reduce)").matches) play();
}

function openFrame(text, contact) {
  visited = shot.contacts.find(({ key }) => key === contact);
  if (!jumpToText(text))
    say("frame", `There is no frame ${text}; this clip has those ${frameRange()}.`);
}

// A browser cannot seek in a video from a server without ranges, so it gets the whole file first.
async function loadWhole() {
  const one = shot,
    blob = await (await fetch(video.src)).blob();
  if (one === shot) video.src = URL.createObjectURL(blob);
}

const toggle = () => (isPlaying ? jump(frame) : play());
video.requestVideoFrameCallback(followVideo);
video.onloadedmetadata = () => {
  const canSeek = video.seekable.length && video.seekable.end(0) > 0;
  if (!canSeek && video.src.startsWith("http")) return loadWhole().catch(video.onerror);
  video.className = "";
  video.playbackRate = $("#speed").value;
  seek();
  if (isPlaying) play();
};
video.onseeked = () => {
  say("video");
  if (!video.seeking && !isPlaying) show(wanted);
};
video.onended = () => isPlaying && play(); // with `loop`, a jump to the last frame would wrap around
video.onerror = () => {
  say(
    "video",
    "The video is missing, or this browser cannot play H.264. Repeat the command that wrote it.",
  );
  pause();
  setView(shot.store ? "objects" : "overlay");
};
image.onload = window.onresize = () => shot && !$("#player").hidden && render();
image.onerror = () => say("video", `${shot.name}.png is missing.`);
