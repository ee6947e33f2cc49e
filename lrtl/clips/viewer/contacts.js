// Visit the doubtful frames, let a person decide a contact, and give the commands that repair ids.

const MAX_SWAPS = 6;  // commands for one contact
const MAX_SEARCH = 250;  // frames before and after a contact in which its objects may have parted
const MIN_GAP = 0.25;  // between two objects that are apart, as a fraction of the smaller one's length
const MARGIN = 0.3;  // around enlarged objects, as a fraction of their box
const MAX_TRAIL_POINTS = 40;
let stops = [];  // contacts, and other spans of doubtful frames, in the order of time
let stop;  // the one that is being visited

function listStops() {
  const others = shot.doubtful.filter(([first, last]) => !shot.contacts.some(one => one.first === first && one.last === last));
  stops = [...shot.contacts, ...others.map(([first, last]) => ({ first, last }))].sort((a, b) => a.first - b.first);
  stop = undefined;
  const repaired = shot.contacts.length - openContacts(shot).length;
  $("#doubts").hidden = !stops.length;
  $("#before").hidden = $("#after").hidden = !shot.contacts.length;
  $("#contacts").textContent = shot.contacts.length ? `${shot.contacts.length} uncertain, ${repaired} repaired` : "";
}

function areApart(index, ids) {
  const objects = objectsAt(shot, index).filter(({ id }) => ids.includes(id));
  const length = ({ box }) => Math.max(box[2] - box[0], box[3] - box[1]);
  const isClear = (a, b) => {
    const gap = MIN_GAP * Math.min(length(a), length(b)), others = b.rings.flat();
    return a.rings.flat().every(([x, y]) => others.every(([u, v]) => (x - u) ** 2 + (y - v) ** 2 > gap ** 2));
  };
  return objects.length === ids.length && objects.every((a, n) => objects.slice(n + 1).every(b => isClear(a, b)));
}

// Find the frames around a contact in which its objects are apart, and their trails in between.
function examine(contact) {
  if (contact.trails || !contact.ids || !shot.outlines) return;
  const search = (start, step) => {
    for (let index = start; Math.abs(index - start) <= MAX_SEARCH && index >= 0 && index < shot.frames.length; index += step)
      if (areApart(index, contact.ids)) return index;
    return start;
  };
  const before = contact.before = search(contact.first, -1), after = contact.after = search(contact.last, 1);
  const count = Math.min(after - before + 1, MAX_TRAIL_POINTS), corners = [];
  contact.trails = new Map(contact.ids.map(id => [id, []]));
  for (let n = 0; n < count; n++) {
    const index = before + Math.round(n * (after - before) / Math.max(count - 1, 1));
    for (const { id, box, rings } of objectsAt(shot, index).filter(({ id }) => contact.ids.includes(id))) {
      const points = rings.flat();
      contact.trails.get(id).push([0, 1].map(axis => points.reduce((sum, point) => sum + point[axis], 0) / points.length));
      corners.push(box.slice(0, 2), box.slice(2));
    }
  }
  if (corners.length) contact.box = withMargin(boxAround(corners));
}

function withMargin([left, top, right, bottom]) {
  const margin = MARGIN * Math.min(right - left, bottom - top);
  return [left - margin, top - margin, right + margin, bottom + margin];
}

const isAround = (one, index) => (one.before ?? one.first) <= index && index <= (one.after ?? one.last);

// Keep the stop that is being visited while the frame lies around it; else take that of the frame.
function followStops() {
  if (!stop || !isAround(stop, wanted)) stop = isPlaying ? undefined : shot.contacts.find(one => one.first <= wanted && wanted <= one.last);
  if (stop) examine(stop);
  return stop?.ids ? stop : undefined;
}

function visit(step) {
  const ahead = hasJumped ? stops.findIndex(one => one.first >= wanted) : 0;
  const place = stop ? stops.indexOf(stop) + step : (ahead < 0 ? stops.length : ahead) - (step < 0);
  stop = stops.at(place % stops.length);
  examine(stop);
  jump(stop.change ?? stop.first);
}

function describeContact(contact) {
  $("#before").disabled = $("#after").disabled = $("#contact").hidden = !contact;
  if (!contact || describeContact.shown === contact) return;
  const { ids, change, repair } = describeContact.shown = contact, from = shot.frames[change];
  const pairs = ids.flatMap((id, n) => ids.slice(n + 1).map(other => [id, other]));
  const title = make("b", {}, `${pairs.length ? "Contact" : "Gap"} ${shot.contacts.indexOf(contact) + 1} of ${shot.contacts.length}. `);
  const doubt = pairs.length ? `The ids ${ids.join(", ")} may be swapped. Compare Before with After. If they are, run:` :
    `The id ${ids[0]} may be wrong after this gap. If it is, press After, click the object that should have it, and run the command for a swap.`;
  const isLast = repair === shot.repairs?.at(-1);
  const done = repair && `Repaired with ${repairText(repair)}. ${isLast ? "To take that back:" : ""}`;
  const commands = repair ? isLast ? [`${repairOf(shot)} --undo`] : [] : pairs.slice(0, MAX_SWAPS).map(pair => repairCommand(shot, "swap", pair, from));
  $("#contact").className = repair ? "repaired" : "";
  $("#contact").replaceChildren(make("p", {}, title, done || doubt), ...commands.map(text => make("code", {}, text)));
  if (!pairs.length) [$("#one").value, $("#other").value] = [ids[0], ""];
}

const repairText = ({ kind, ids, first }) => `--${kind} ${ids.join(" ")} --from ${first}`;
const chosenIds = () => [$("#one"), $("#other")].filter(input => !input.hidden && input.value).map(input => Number(input.value));

function describeRepairs() {
  const repairs = shot.repairs ?? [];
  $("#repair").hidden = !shot.has_ids || !(shot.objects.length || repairs.length);
  $("#one").value = $("#other").value = "";
  $("#repairs").hidden = !repairs.length;
  $("#repairs h2").textContent = counted(repairs.length, "repair");
  $("#repairs ol").replaceChildren(...repairs.map(one => make("li", {}, repairText(one))));
  $("#repairs code").textContent = `${repairOf(shot)} --undo`;
}

function showCommand() {
  const kind = $("#kind").value, ids = chosenIds();
  $("#command").hidden = new Set(ids).size < (kind === "remove" ? 1 : 2);
  $("#command").textContent = repairCommand(shot, kind, ids, shot.frames[frame]);
}

// A click on an object makes it the first id, and the next click makes another the second.
function choose(id) {
  const isSecond = !$("#other").hidden && $("#one").value && !$("#other").value && Number($("#one").value) !== id;
  [$("#one").value, $("#other").value] = isSecond ? [$("#one").value, id] : [id, ""];
  render();
}

$("#next-doubtful").onclick = () => visit(1);
$("#previous-doubtful").onclick = () => visit(-1);
$("#before").onclick = () => jump(stop.before ?? stop.first);
$("#after").onclick = () => jump(stop.after ?? stop.last);
$("#one").oninput = $("#other").oninput = () => render();
$("#kind").onchange = () => {
  $("#other").hidden = $("#kind").value === "remove";
  render();
};
