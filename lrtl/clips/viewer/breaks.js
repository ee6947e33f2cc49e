// Explain the cuts and pauses of a recording, and lead across them.

const pausesOf = (one) => one.pauses ?? [];

const isOfSameClip = (one) =>
  one.source === shot.source &&
  String(one.folder) === String(shot.folder) &&
  one.name.replace(/_\d+$/, "") === shot.name.replace(/_\d+$/, "");

// Give the address of the frame beyond a cut, if a step of 1 or -1 from a frame crosses one.
function acrossCut(index, direction) {
  const other = shots[shots.indexOf(shot) + direction];
  const end = (one, side) => (side > 0 ? one.frames.length - 1 : 0);
  if (index !== end(shot, direction) || !other || !isOfSameClip(other)) return undefined;
  return { other, href: `${link(other)}&frame=${url(other.frames[end(other, -direction)])}` };
}

function stepBy(count) {
  const cut = acrossCut(wanted, Math.sign(count));
  if (cut) location.hash = cut.href;
  else jump(wanted + count);
}

// List the text and any link that explain a cut or a pause next to a frame.
function aboutBreak(index) {
  const linkTo = ({ other, href }) => make("a", { href, dir: "auto" }, other.name);
  const [earlier, later] = [acrossCut(index, -1), acrossCut(index, 1)];
  if (later) return ["A cut ends this shot and its ids. The next is ", linkTo(later), "."];
  if (earlier) return ["This shot begins at a cut, after ", linkTo(earlier), "."];
  const next = pausesOf(shot).find((one) => one === index || one === index + 1);
  if (next === undefined) return [];
  const length = shot.times ? ` for ${clock(shot.times[next] - shot.times[next - 1])}` : "";
  const side = next === index ? "before" : "after";
  return [`The recording pauses${length} ${side} this frame. Only resting objects keep their ids.`];
}

function describeBreak() {
  const key = isPlaying ? "" : `${shot.name}/${frame}`;
  if (describeBreak.shown === key) return;
  describeBreak.shown = key;
  $("#break").replaceChildren(...(key ? aboutBreak(frame) : []));
}

// Let the playing video leap over a pause that follows the frame that is shown.
function skipPause() {
  if (shot.times && !video.seeking && pausesOf(shot).includes(frame + 1))
    video.currentTime = timeOf(frame + 1, shot, video.duration);
}
