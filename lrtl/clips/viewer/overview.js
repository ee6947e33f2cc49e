// The cards of all clips.

const CARD_SIZE = [400, 300]; // of its picture, in the units of the paths' lines
const MIN_MISSING = 0.01; // fraction of a clip's rows from which its card names their loss

// One video element draws all thumbnails in turn, because browsers limit their number.
const thumbnailer = make("video", { muted: true, preload: "metadata" });
let thumbnails = Promise.resolve();

function drawThumbnail(canvas, one) {
  return new Promise((finish) => {
    const draw = (image, width, height) => {
      canvas.height = Math.ceil((canvas.width * height) / width);
      const context = canvas.getContext("2d");
      if (image) context.drawImage(image, 0, 0, canvas.width, canvas.height);
      if (one.paths) drawAllPaths(context, one);
      canvas.dataset.drawn = true;
      finish();
    };
    if (one.is_photo) {
      const onload = ({ target }) => draw(target, target.naturalWidth, target.naturalHeight);
      return make("img", { onload, onerror: finish, src: picture(one, ".png") });
    }
    const largest = one.area.indexOf(Math.max(...one.area));
    const index = Math.floor(((largest + 0.5) / one.area.length) * one.frames.length);
    thumbnailer.onloadedmetadata = () => {
      thumbnailer.currentTime = timeOf(index, one, thumbnailer.duration);
    };
    thumbnailer.onseeked = () => draw(thumbnailer, thumbnailer.videoWidth, thumbnailer.videoHeight);
    thumbnailer.onerror = one.paths
      ? () => draw(undefined, ...one.store.size.toReversed())
      : finish;
    thumbnailer.src = one.overlay && !one.paths ? picture(one, ".mp4") : videoOf(one);
  });
}

function drawAllPaths(context, { paths, store }) {
  const { width, height } = context.canvas;
  const ratio = Math.max(width / CARD_SIZE[0], height / CARD_SIZE[1]); // so that lines are equally wide on all cards
  const size = [width / ratio, height / ratio];
  const point = (x, y) => [(x * size[0]) / store.size[1], (y * size[1]) / store.size[0]];
  context.scale(ratio, ratio);
  context.lineJoin = context.lineCap = "round";
  drawPaths(context, paths, { size, point });
}

function card(one) {
  const canvas = make("canvas", { width: 640 });
  const watcher = new IntersectionObserver(
    (entries) => {
      if (!entries.some((entry) => entry.isIntersecting)) return;
      watcher.disconnect();
      thumbnails = thumbnails.then(() => drawThumbnail(canvas, one));
    },
    { rootMargin: "300px" },
  );
  watcher.observe(canvas);
  const open = openContacts(one);
  const badge = [
    one.status,
    one.damage && "damaged",
    one.missing >= MIN_MISSING && `${Math.round(100 * one.missing)}% of rows missing`,
    open.length && `${open.length} uncertain`,
    ...(one.paths ? describeMarks(one.paths) : []),
  ]
    .filter(Boolean)
    .flatMap((words) => [
      " ",
      make("span", { className: `badge ${words.split(" ").at(-1)}` }, words),
    ]);
  return make(
    "a",
    { className: "card", href: link(one) },
    canvas,
    lanesTrack(one),
    track(one.frames.length, [UNCERTAIN_COLOUR, contactPath(open)]),
    make(
      "div",
      { className: "text" },
      make("h2", { dir: "auto" }, one.name),
      make(
        "p",
        {},
        `${counted(one.objects.length, "object")}, ${counted(one.frames.length, "frame")}`,
        ...badge,
      ),
      make("p", { className: "note", style: "margin: 0", dir: "auto" }, one.source),
    ),
  );
}

// Estimate the fraction of a clip's rows that are missing or in doubt.
function concernOf(one) {
  const total = (items, of) => items.reduce((sum, item) => sum + of(item), 0);
  const rows = total(one.objects, ({ frames }) => frames);
  const inContacts = total(openContacts(one), (c) => (c.after - c.before + 1) * c.ids.length);
  const inSpans = total(otherDoubts(one), ([first, last]) => last - first + 1);
  const doubted = (inContacts + (one.paths?.counts.jumps ?? 0)) / (rows || 1);
  const isSuspect = one.status === "doubtful" || Boolean(one.damage);
  return (one.missing ?? 0) + doubted + inSpans / one.frames.length + isSuspect;
}

const ORDER_KEY = `lrtl order ${location.pathname}`;
let carded = []; // the shots in the order of their cards

// Put the clips without a result first, and then those of most concern.
function sortShots() {
  const concerns = new Map(shots.map((one) => [one, concernOf(one)]));
  const isEmpty = (one) => !one.objects.length;
  carded = shots.toSorted((a, b) => isEmpty(b) - isEmpty(a) || concerns.get(b) - concerns.get(a));
  const names = JSON.stringify(carded.map(({ name }) => name));
  withStorage(() => sessionStorage.setItem(ORDER_KEY, names));
}

// Find the clip some steps from one, as the overview last showed them. A repair would change that
// order, so it outlasts a reload.
function neighbourOf(one, step) {
  if (!carded.length) {
    const names = withStorage(() => JSON.parse(sessionStorage.getItem(ORDER_KEY))) ?? [];
    const byName = new Map(shots.map((other) => [other.name, other]));
    carded = names.map((name) => byName.get(name)).filter(Boolean);
    if (carded.length !== shots.length) sortShots();
  }
  return carded.at((carded.indexOf(one) + step) % carded.length);
}

function showOverview() {
  document.title = "Moving objects";
  const uncertainty = String(shots.map((one) => openContacts(one).length));
  if (showOverview.shown === uncertainty) return;
  showOverview.shown = uncertainty;
  $("#damage").hidden = !damage.length;
  $("#damage h2").textContent = counted(damage.length, "skipped or damaged video");
  $("#damage div").replaceChildren(...damage.map((text) => make("p", { dir: "auto" }, text)));
  if (shots[0]?.folder) $("#place").textContent = "in videos/NAME/";
  const some = shots.filter((one) => one.objects.length).length;
  const doubtful = shots.filter((one) => one.status === "doubtful").length;
  const uncertain = shots.filter((one) => openContacts(one).length).length;
  const totals = [
    some < shots.length && `${shots.length - some} without a result`,
    `${some} with objects`,
    doubtful && `${doubtful} doubtful`,
    uncertain && `${uncertain} with uncertain ids`,
  ];
  $("#totals").textContent =
    `${counted(shots.length, "clip")}: ${totals.filter(Boolean).join(", ")}`;
  $("#where-masks").hidden = shots.every((one) => one.no_masks);
  $("#about-paths").hidden = !shots.some((one) => one.paths);
  setCommand($("#export-all"), exportCommand("csv"));
  sortShots();
  $("#cards").replaceChildren(...carded.map(card));
  filterCards();
}

function filterCards() {
  const plain = (text) => text.normalize().toLowerCase();
  const words = plain($("#search").value);
  for (const [index, one] of carded.entries()) {
    const lacksObjects = $("#with-objects").checked && !one.objects.length;
    $("#cards").children[index].hidden =
      lacksObjects || !plain(`${one.name} ${one.source}`).includes(words);
  }
  $("#no-match").hidden = !shots.length || Boolean($(".card:not([hidden])"));
}

$("#search").oninput = $("#with-objects").oninput = filterCards;
