// Visit the doubtful frames, and let a person decide a contact.
// lrtl/clips/shot_data/contacts.py chooses the frames before and after each contact, and tells from
// their ids whether it is repaired.

const NEAR_FRAMES = 250; // within which a swap may be meant for a contact
const MARGIN = 0.3; // around enlarged objects, as a fraction of their box
const MAX_TRAIL_POINTS = 40;
const UNCERTAIN_COLOUR = "#c0362c";
const SETTLED_COLOUR = "#1d8a4a";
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
    return {
      ...contact,
      isChecked: withStorage((storage) => storage.getItem(checkKey(one, contact))),
    };
  });
}

// The page cannot write to its folder, so the browser remembers which contacts were found right.
// The mark lapses if one of the ids is later swapped in the contact, or shortly before it.
function checkKey(one, { key, ids, first, last }) {
  const isNear = ([frame, id]) => ids.includes(id) && first - NEAR_FRAMES <= frame && frame <= last;
  const swaps = (one.swaps ?? []).filter(isNear);
  return JSON.stringify(["lrtl checked", one.name, one.store?.version, key, ids, swaps]);
}

function withStorage(use) {
  try {
    return use(localStorage);
  } catch {
    return undefined; // the browser forbids it, or it is full
  }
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

function listStops() {
  const others = otherDoubts(shot).map(([first, last]) => ({ first, last }));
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

// Keep the stop that is being visited while the frame lies around it; else take that of the frame.
function followStops() {
  if (visited) examine(visited);
  if (!visited || !isAround(visited, wanted)) {
    visited = isPlaying
      ? undefined
      : shot.contacts.find((one) => one.first <= wanted && wanted <= one.last);
    if (visited) examine(visited);
  }
  return visited?.ids ? visited : undefined;
}

function visit(step) {
  const ahead = hasJumped ? stops.findIndex((one) => one.first >= wanted) : 0;
  const place = visited
    ? stops.indexOf(visited) + step
    : (ahead < 0 ? stops.length : ahead) - (step < 0);
  visited = stops.at(place % stops.length);
  examine(visited);
  if ($("#zoom").checked && visited.ids) camera = undefined;
  jump(visited.change ?? visited.first);
}

function describeContact(contact) {
  $("#before").disabled = $("#after").disabled = $("#contact").hidden = !contact;
  if (!contact || describeContact.shown === contact) return;
  describeContact.shown = contact;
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
  const key = checkKey(shot, contact);
  const hadFocus = $("#contact input").matches(":focus-visible");
  withStorage((storage) => (isChecked ? storage.setItem(key, "yes") : storage.removeItem(key)));
  contact.isChecked = isChecked;
  describeContact.shown = undefined;
  countContacts();
  describeDoubts();
  render();
  if (hadFocus) $("#contact input").focus();
}

$("#next-doubtful").onclick = () => visit(1);
$("#previous-doubtful").onclick = () => visit(-1);
$("#before").onclick = () => jump(visited.before);
$("#after").onclick = () => jump(visited.after);
