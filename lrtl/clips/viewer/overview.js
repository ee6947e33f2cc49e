// The cards of all clips.

// One video element draws all thumbnails in turn, because browsers limit their number.
const thumbnailer = make("video", { muted: true, preload: "metadata" });
let thumbnails = Promise.resolve();

function drawThumbnail(canvas, one) {
  return new Promise(finish => {
    const draw = (image, width, height) => {
      canvas.height = Math.ceil(canvas.width * height / width);
      canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
      canvas.dataset.drawn = true;
      finish();
    };
    if (one.is_photo) {
      const onload = ({ target }) => draw(target, target.naturalWidth, target.naturalHeight);
      return make("img", { onload, onerror: finish, src: picture(one, ".png") });
    }
    const largest = one.area.indexOf(Math.max(...one.area));
    thumbnailer.onloadedmetadata = () =>
      thumbnailer.currentTime =
        timeOf(Math.floor((largest + 0.5) / one.area.length * one.frames.length), one, thumbnailer.duration);
    thumbnailer.onseeked = () => draw(thumbnailer, thumbnailer.videoWidth, thumbnailer.videoHeight);
    thumbnailer.onerror = finish;
    thumbnailer.src = one.overlay ? picture(one, ".mp4") : videoOf(one);
  });
}

function card(one) {
  const canvas = make("canvas", { width: 480 });
  const watcher = new IntersectionObserver(entries => {
    if (!entries.some(entry => entry.isIntersecting)) return;
    watcher.disconnect();
    thumbnails = thumbnails.then(() => drawThumbnail(canvas, one));
  }, { rootMargin: "300px" });
  watcher.observe(canvas);
  const open = openContacts(one);
  const badge = [one.status, one.damage && "damaged", open.length && `${open.length} uncertain`].filter(Boolean)
    .flatMap(words => [" ", make("span", { className: `badge ${words.split(" ").at(-1)}` }, words)]);
  return make("a", { className: "card", href: link(one) },
    canvas,
    lanesTrack(one),
    track(one.frames.length, [UNCERTAIN_COLOUR, contactPath(open)]),
    make("div", { className: "text" },
      make("h2", { dir: "auto" }, one.name),
      make("p", {}, `${counted(one.objects.length, "object")}, ${counted(one.frames.length, "frame")}`, ...badge),
      make("p", { className: "note", style: "margin: 0", dir: "auto" }, one.source)));
}

function showOverview() {
  document.title = "Moving objects";
  if ($("#totals").textContent) return;
  $("#damage").hidden = !damage.length;
  $("#damage h2").textContent = counted(damage.length, "skipped or damaged video");
  $("#damage").append(...damage.map(text => make("p", { dir: "auto" }, text)));
  if (shots[0]?.folder) $("#place").textContent = "in videos/NAME/";
  const some = shots.filter(one => one.objects.length).length;
  const doubtful = shots.filter(one => one.status === "doubtful").length;
  const uncertain = shots.filter(one => openContacts(one).length).length;
  $("#totals").textContent =
    `${counted(shots.length, "clip")}: ${some} with objects, ${doubtful} doubtful, ${uncertain} with uncertain ids`;
  $("#where-masks").hidden = shots.every(one => one.no_masks);
  $("#export-all").textContent = exportCommand("csv");
  $("#cards").append(...shots.map(card));
}

$("#search").oninput = $("#with-objects").oninput = () => {
  const plain = text => text.normalize().toLowerCase(), wanted = plain($("#search").value);
  shots.forEach((one, index) => $("#cards").children[index].hidden =
    !plain(`${one.name} ${one.source}`).includes(wanted) || ($("#with-objects").checked && !one.objects.length));
};
