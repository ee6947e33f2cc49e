// The timeline, the table and the links of one shot.

const MAX_ROWS = 200; // objects that get a row each in the timeline; more share its lanes
const MAX_MARKED_GAP = 0.02; // as a fraction of a shot's frames
const MARK_WIDTH = 2; // px
const TABLE_CHUNK = 100; // rows that are added when the table is scrolled to its end

function row(label, bar) {
  const point = (event) => {
    const box = bar.getBoundingClientRect();
    jump(Math.floor(((event.clientX - box.left) / box.width) * shot.frames.length));
  };
  bar.onclick = point;
  bar.onpointermove = (event) => event.buttons && point(event);
  return make("div", { className: "row" }, make("span", {}, ...label), bar);
}

// A button that chooses an id.
const idButton = (id, text) =>
  make(
    "button",
    { className: "id", title: "Show its trail", onclick: () => choose(id) },
    swatch(id),
    text,
  );

// A strip that shows when an id has rows. It marks jumps, and gaps that are too short to be seen.
function stripOf({ id, spans }) {
  const jumps = marksOf(shot.paths, [id])
    .filter(({ kind }) => kind === "jumps")
    .map(({ last }) => [last, last]);
  const gaps = spans
    .slice(1)
    .map(([first], n) => [spans[n][1] + 1, first - 1])
    .filter(([first, last]) => last - first + 1 < MAX_MARKED_GAP * shot.frames.length);
  const layers = [[colour(id), spanPath(spans)]];
  for (const [kind, marks] of Object.entries({ gaps, jumps }).filter(([, some]) => some.length))
    layers.push(
      [MARK_COLOURS[kind], spanPath(marks, 0, 2), MARK_WIDTH],
      ["#000", spanPath(marks, 1, 2), MARK_WIDTH],
    );
  return row([idButton(id, `Object ${id}`)], track(shot.frames.length, ...layers));
}

// Repeat the strips of the chosen ids above the others, among which they may be out of view.
function describeChosen(ids) {
  const key = `${shot.name}/${ids}`;
  if (describeChosen.shown === key) return;
  describeChosen.shown = key;
  $("#chosen-rows").replaceChildren(
    ...shot.objects.filter(({ id }) => ids.includes(id)).map(stripOf),
  );
}

function describeDoubts() {
  const settled = shot.contacts.filter((one) => !isOpen(one));
  const layers = [
    ["#e39400", spanPath(shot.doubtful)],
    [SETTLED_COLOUR, contactPath(settled)],
    [UNCERTAIN_COLOUR, contactPath(openContacts(shot))],
  ];
  $("#shot-rows").replaceChildren(
    row(["Foreground"], track(shot.area.length, ["#8d97a3", areaPath(shot.area)])),
    row(["Doubtful"], track(shot.frames.length, ...layers)),
  );
  const pauses = spanPath(pausesOf(shot).map((index) => [index, index]));
  if (pauses)
    $("#shot-rows").append(
      row(["Pauses"], track(shot.frames.length, ["#000", pauses, MARK_WIDTH])),
    );
  $("#about-pauses").hidden = !pauses;
}

// Give a fraction in percent, with two significant digits if it is small.
function percent(fraction) {
  if (!fraction) return "<0.0001%";
  return `${fraction < 0.01 ? Number((100 * fraction).toPrecision(2)) : (100 * fraction).toFixed(1)}%`;
}

function objectRow({ id, spans, first, last, frames, missed, share }) {
  const end = (name, index) => {
    const onclick = () => {
      jump(index);
      $("#stage").scrollIntoView({ block: "nearest" });
    };
    return make(
      "button",
      { title: `Frame ${name}`, onclick },
      shot.times ? clock(shot.times[index]) : name.length > 9 ? `…${name.slice(-8)}` : name,
    );
  };
  const cells = [
    [idButton(id, id)],
    [end(first, spans[0][0])],
    [end(last, spans.at(-1)[1])],
    [frames],
    [missed],
    [percent(share)],
  ];
  return make("tr", {}, ...cells.map((cell) => make("td", {}, ...cell)));
}

function extendTable() {
  const shown = $("tbody").children.length;
  $("tbody").append(...shot.objects.slice(shown, shown + TABLE_CHUNK).map(objectRow));
}

function describeShot(index) {
  const { name, objects, frames, stability } = shot;
  document.title = `${name}: moving objects`;
  $("#name").textContent = name;
  $("#about").textContent =
    `${counted(objects.length, "object")} in ${counted(frames.length, "frame")} of ${shot.source}`;
  if (shot.paths) $("#about").append(["", ...describeMarks(shot.paths)].join(", "));
  if (pausesOf(shot).length) $("#about").append(`, ${counted(pausesOf(shot).length, "pause")}`);
  $("#shots").hidden = shots.length < 2 && !damage.length;
  $("#previous-shot").href = link(neighbourOf(shot, -1));
  $("#next-shot").href = link(neighbourOf(shot, 1));
  Object.assign($("#remark"), {
    textContent: shot.remark,
    hidden: !shot.remark,
    className: `panel ${shot.status}`,
  });
  describeDoubts();
  $("#object-rows").classList.toggle("lanes", objects.length > MAX_ROWS);
  $("#object-rows").replaceChildren(
    ...(objects.length > MAX_ROWS ? [row(["Objects"], lanesTrack(shot))] : objects.map(stripOf)),
  );
  $("#folders").hidden = shot.no_masks;
  for (const option of $("#format").options)
    option.disabled = shot.no_masks && !["csv", "dlc"].includes(option.value);
  if ($("#format").selectedOptions[0].disabled) $("#format").value = "csv";
  $("#format").onchange();
  $("#wide-ids").hidden = !hasWideIds(shot);
  $("#object-folder").parentElement.hidden = $("#wide-ids").parentElement.hidden = !shot.has_ids;
  $("#ends").textContent = shot.times ? "are the times in the clip at" : "name the frames in";
  $("#objects").hidden = !objects.length;
  $("tbody").replaceChildren();
  extendTable();
  $("#stability").replaceChildren(
    ...(stability === null
      ? []
      : [
          make("b", {}, `Stability ${stability.toFixed(2)}`),
          ` is how well the foreground follows tracked points, from 0 to 1. Below ${min_stability} it is doubtful.`,
        ]),
  );
  for (const [id, folder] of [
    ["#mask-folder", name],
    ["#object-folder", `${name}_objects`],
  ]) {
    if (ON_DISK) $(id).href = `${file(shot, folder)}/`; // a server may not list folders
    $(`${id} code`).textContent = `${[...(shot.folder ?? []), folder].join("/")}/`;
  }
  for (const [id, ending, alt] of [
    ["sheet", "", "Frames"],
    ["motion_sheet", "_motion", "Flow and tracks"],
  ]) {
    $(`#${id}`).hidden = !shot[id];
    if (shot[id]) $(`#${id} img`).src = $(`#${id} a`).href = picture(shot, `${ending}.png`);
    $(`#${id} img`).alt = `${alt} of ${name}`;
  }
  $("#renumbered").hidden = !shots
    .slice(0, index)
    .some((one) => isOfSameClip(one) && one.objects.at(-1)?.id >= objects[0]?.id);
}

$("#format").onchange = () => setCommand($("#export"), exportCommand($("#format").value));
$(".scroll").onscroll = ({ target }) =>
  target.scrollTop + 3 * target.clientHeight > target.scrollHeight && extendTable();
$("#where").hidden = ON_DISK;
