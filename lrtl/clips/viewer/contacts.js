// Visit the doubtful frames, and let a person decide a contact.
// lrtl/clips/shot_data/contacts.py chooses the frames before and after each contact, and tells from
// their ids whether it is repaired.

const MARGIN = 0.3; // around enlarged objects, as a fraction of their box
const MAX_TRAIL_POINTS = 40;
const UNCERTAIN_COLOUR = "#c0362c";
const SETTLED_COLOUR = "#1d8a4a";
const CHANGING_AREA =
  "the area of the foreground changes sharply. Check for a missed or a false object.";
let stops = []; // contacts, and other spans of doubtful frames, in the order of time
let visited; // the one that is being visited

for (const one of shots) one.contacts = contactsOf(one);

// List the uncertain contacts and gaps. A `key` names one by its frames, which no repair changes.
function contactsOf(one) {
  const counts = new Map();
  const listed = [...(one.uncertain ?? []).entries()].sort(([, a], [, b]) => a[0] - b[0]);
  return listed.map(([n, [first, last, change, ids, repairedFrom]]) => {
    const [before, after] = one.apart?.[n] ?? [first, last];
    const frames = `${first}-${change}-${last}`;
    counts.set(frames, (counts.get(frames) ?? 0) + 1);
    const contact = {
      first,
      last,
      before,
      after,
      change,
      ids,
      repairedFrom,
      key: `${frames}.${counts.get(frames)}`,
    };
    const isChecked = withStorage(() =>
      checkKeys(one, contact).some((key) => localStorage.getItem(key)),
    );
    return { ...contact, isChecked };
  });
}

// The page cannot write to its folder, so the browser remembers which contacts were found right.
// The mark belongs to the objects, whatever their ids are now. Only a swap in the contact ends it.
function checkKeys(one, { key, ids, before, after, change }) {
  const isInside = ([frame, id]) => ids.includes(id) && before < frame && frame <= after;
  const swaps = (one.swaps ?? []).filter(isInside).map(([frame]) => frame);
  const [some, others] = ids.map((id) => firstIdsOf(one, id, change));
  const groups = some.flatMap((id) => others?.map((other) => [id, other]) ?? [[id]]);
  return groups
    .map((group) => group.toSorted((a, b) => a - b))
    .map((group) =>
      JSON.stringify(["lrtl checked", one.name, one.store?.version, key, group, swaps]),
    );
}

// List the ids that repairs have turned into one id in a frame. After a join there are several.
function firstIdsOf({ store }, id, index) {
  const undo = (ids, [, pairs]) => [
    ...ids.filter((kept) => !pairs.some(([old]) => old === kept)),
    ...pairs.filter(([, now]) => ids.includes(now)).map(([old]) => old),
  ];
  return (store?.changes ?? []).filter(([start]) => start <= index).reduceRight(undo, [id]);
}

const isRepaired = (contact) => contact.repairedFrom !== undefined;
const isOpen = (contact) => !isRepaired(contact) && !contact.isChecked;
const openContacts = (one) => one.contacts.filter(isOpen);
const contactPath = (contacts) => spanPath(contacts.map(({ first, last }) => [first, last]));

// List the spans of doubtful frames that are no contact.
function otherDoubts({ contacts, doubtful }) {
  const spans = new Set(contacts.map(({ first, last }) => `${first},${last}`));
  return doubtful.filter((span) => !spans.has(String(span)));
}

// lrtl/clips/summary.py gives the reasons for all doubtful frames but those of a changing area.
function reasonFor(first, last) {
  const within = (shot.reasons ?? []).filter(([from, to]) => first <= from && to <= last);
  return [...new Set(within.map(([, , text]) => text))].join(" Also, ") || CHANGING_AREA;
}

function listStops() {
  const others = otherDoubts(shot).map(([first, last]) => ({
    first,
    last,
    reason: reasonFor(first, last),
  }));
  stops = [...shot.contacts, ...others].sort((a, b) => a.first - b.first);
  visited = undefined;
  $("#review").hidden = !stops.length;
  $("#before").hidden = $("#after").hidden = !shot.contacts.length;
  countContacts();
}

function countContacts() {
  const open = openContacts(shot).length;
  const repaired = shot.contacts.filter(isRepaired).length;
  const checked = shot.contacts.length - open - repaired;
  const counts = [
    `${open} uncertain`,
    repaired && `${repaired} repaired`,
    checked && `${checked} right`,
  ];
  $("#contacts").textContent = shot.contacts.length ? counts.filter(Boolean).join(", ") : "";
}

// Find the trails of a contact's objects, and the box around them.
function examine(contact) {
  if (contact.trails || !contact.ids || !shot.outlines) return;
  const { before, after } = contact;
  contact.trails = new Map(contact.ids.map((id) => [id, []]));
  const count = Math.min(after - before + 1, MAX_TRAIL_POINTS);
  const corners = [];
  for (let n = 0; n < count; n++) {
    const index = before + Math.round((n * (after - before)) / Math.max(count - 1, 1));
    for (const object of objectsAt(shot, index, contact.ids)) {
      contact.trails.get(object.id).push(centreOf(object));
      corners.push(object.box.slice(0, 2), object.box.slice(2));
    }
  }
  if (corners.length) contact.box = withMargin(boxAround(corners));
}

function withMargin([left, top, right, bottom]) {
  const margin = MARGIN * Math.min(right - left, bottom - top);
  return [left - margin, top - margin, right + margin, bottom + margin];
}

const isAround = (one, index) =>
  (one.before ?? one.first) <= index && index <= (one.after ?? one.last);

// A long span of doubtful frames can hold other stops, so it is left after its first frame.
const isAt = (stop) => stop && (stop.ids ? isAround(stop, wanted) : stop.first === wanted);

// Keep the stop that is being visited while the frame is at it; else take that of the frame.
function followStops() {
  if (visited) examine(visited);
  if (!isAt(visited)) {
    const here = isPlaying ? [] : stops.filter((one) => one.first <= wanted && wanted <= one.last);
    visited = here.find((one) => one.ids) ?? here.at(-1);
    if (visited) examine(visited);
  }
  return visited?.ids ? visited : undefined;
}

function visit(step) {
  const ahead = hasJumped ? stops.findIndex((one) => one.first >= wanted) : 0;
  const place = isAt(visited)
    ? stops.indexOf(visited) + step
    : (ahead < 0 ? stops.length : ahead) - (step < 0);
  visited = stops.at(place % stops.length);
  examine(visited);
  if ($("#zoom").checked && visited.ids) camera = undefined;
  jump(visited.change ?? visited.first);
}

function describeStop(stop) {
  $("#contact").hidden = !stop;
  $("#before").disabled = $("#after").disabled = !stop?.ids;
  if (!stop || describeStop.shown === stop) return;
  describeStop.shown = stop;
  if (stop.ids) describeContact(stop);
  else describeDoubtful(stop);
}

function describeDoubtful(stop) {
  const others = stops.filter((one) => !one.ids);
  const [first, last] = [stop.first, stop.last].map((index) => shot.frames[index]);
  const title = `Doubt ${others.indexOf(stop) + 1} of ${others.length}. `;
  const when = first === last ? `In frame ${first}` : `In the frames ${first} to ${last}`;
  $("#contact").className = "";
  $("#contact").replaceChildren(make("p", {}, make("b", {}, title), `${when}, ${stop.reason}`));
}

function describeContact(contact) {
  const kind = contact.ids.length > 1 ? "Contact" : "Gap";
  const title = `${kind} ${shot.contacts.indexOf(contact) + 1} of ${shot.contacts.length}. `;
  const [text, ...rest] = isRepaired(contact) ? aboutRepaired(contact) : aboutUnrepaired(contact);
  $("#contact").className = isOpen(contact) ? "" : "settled";
  $("#contact").replaceChildren(make("p", {}, make("b", {}, title), text), ...rest);
  if (contact.ids.length === 1) setChosen(contact.ids);
}

// Give a sentence on a contact, and the elements that follow it.
function aboutUnrepaired(contact) {
  const { ids, change, isChecked } = contact;
  const box = make("input", { type: "checkbox", checked: Boolean(isChecked) });
  box.onchange = () => check(contact, box.checked);
  const mark = make(
    "label",
    { title: "Only this browser remembers it" },
    box,
    " The ids are right",
  );
  if (isChecked)
    return [`You found ${ids.length > 1 ? "the ids" : "the id"} ${ids.join(" and ")} right.`, mark];
  if (ids.length === 1) {
    const remedy =
      "If it is, press After, click the object that should have it, and run the command for a swap.";
    return [`The id ${ids[0]} may be wrong after this gap. ${remedy}`, mark];
  }
  const warning = reversalWarning(ids, change);
  return [
    `The ids ${ids.join(" and ")} may be swapped. Compare Before with After. If they are, run:`,
    commandBox(repairCommand(shot, "swap", ids, shot.frames[change])),
    make("p", { className: "warning", hidden: !warning }, warning),
    mark,
  ];
}

function aboutRepaired({ ids, first, last, change, repairedFrom }) {
  const name = (index) => shot.frames[index];
  const what = ids.length > 1 ? `the ids ${ids.join(" and ")} are swapped` : "the id is changed";
  const parts = [`Repaired: ${what} from frame ${name(repairedFrom)}.`];
  const isDirect = swapsOf(ids).includes(repairedFrom);
  if (isDirect && (repairedFrom < first || repairedFrom > last)) {
    const [early, late] = [Math.min(change, repairedFrom), Math.max(change, repairedFrom)];
    const frames =
      late - early > 1 ? `frames ${name(early)} to ${name(late - 1)}` : `frame ${name(early)}`;
    const text = `They probably changed at ${name(change)}, which leaves ${frames} wrong. To move the swap there:`;
    const swaps = [late, early].map((index) => repairCommand(shot, "swap", ids, name(index)));
    parts.push(make("p", { className: "warning" }, text), commandBox(swaps.join(" && ")));
  }
  const latest = shot.repairs.at(-1);
  if (latest.first === name(repairedFrom) && ids.every((id) => latest.ids.includes(id))) {
    parts.push(
      make("p", {}, "To take back the last repair:"),
      commandBox(`${repairOf(shot)} --undo`),
    );
  }
  return parts;
}

function check(contact, isChecked) {
  const hadFocus = $("#contact input").matches(":focus-visible");
  for (const key of checkKeys(shot, contact))
    withStorage(() =>
      isChecked ? localStorage.setItem(key, "yes") : localStorage.removeItem(key),
    );
  contact.isChecked = isChecked;
  describeStop.shown = undefined;
  countContacts();
  describeDoubts();
  render();
  if (hadFocus) $("#contact input").focus();
}

$("#next-doubtful").onclick = () => visit(1);
$("#previous-doubtful").onclick = () => visit(-1);
$("#before").onclick = () => jump(visited.before);
$("#after").onclick = () => jump(visited.after);
