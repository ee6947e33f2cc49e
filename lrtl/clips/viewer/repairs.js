// Choose ids, and give the command that repairs them.

const NEAR_FRAMES = 250; // within which two swaps may be meant for one encounter

const repairText = ({ kind, ids, first }) => `--${kind} ${ids.join(" ")} --from ${first}`;

const chosenIds = () =>
  [$("#one"), $("#other")]
    .filter((input) => !input.hidden && input.value)
    .map((input) => Number(input.value));

function setChosen([one = "", other = ""]) {
  $("#one").value = one;
  $("#other").value = other;
}

// A click on an object makes it the first id, and the next click makes another the second.
// A click on a chosen one lets it go.
function choose(id) {
  const ids = chosenIds();
  if (ids.includes(id)) setChosen(ids.filter((other) => other !== id));
  else setChosen(ids.length === 1 && !$("#other").hidden ? [ids[0], id] : [id]);
  render();
}

// List the frames at which repairs have passed one of two ids to the object of the other.
function swapsOf(ids) {
  const own = (shot.swaps ?? []).filter(([, old, now]) => ids.includes(old) && ids.includes(now));
  return [...new Set(own.map(([index]) => index))];
}

// Tell whether swaps of two ids from two frames are meant for one encounter, by the rule of
// lrtl/clips/shot_data/encounters.py.
function isOneEncounter(ids, early, late) {
  const [first, second] = [early, late].map((index) =>
    shot.contacts.find((one) => isAround(one, index) && ids.every((id) => one.ids.includes(id))),
  );
  if (first && second) return first === second;
  if (late - early > NEAR_FRAMES) return false;
  let meetings = 0,
    wasClose = false;
  for (let index = Math.max(early - 1, 0); index <= late + 1; index++) {
    const both = gapAt(shot, index, ids);
    if (!both) continue;
    const isClose = both.gap + 1 < limits.minGap * Math.min(...both.sides);
    meetings += isClose && !wasClose;
    wasClose = isClose;
  }
  return meetings < 2;
}

// Say so if a swap of two ids from a frame would reverse an earlier swap of the same encounter.
function reversalWarning(ids, index) {
  const distance = (start) => Math.abs(start - index);
  const nearest = swapsOf(ids)
    .sort((a, b) => distance(a) - distance(b))
    .find((start) => isOneEncounter(ids, Math.min(start, index), Math.max(start, index)));
  if (nearest === undefined) return "";
  const done = `${ids.join(" and ")} are already swapped from frame ${shot.frames[nearest]}.`;
  return `${done} This command reverses that repair from frame ${shot.frames[Math.max(nearest, index)]} on.`;
}

function describeRepairs() {
  const repairs = shot.repairs ?? [];
  $("#repair").hidden = !shot.has_ids || !(shot.objects.length || repairs.length);
  setChosen([]);
  $("#repairs").hidden = !repairs.length;
  $("#repairs h2").textContent = counted(repairs.length, "repair");
  $("#repairs ol").replaceChildren(
    ...repairs.map((one) => make("li", {}, ...unbroken(repairText(one)))),
  );
  setCommand($("#undo"), `${repairOf(shot)} --undo`);
}

// Find the last frame from which `lrtl repair` refuses to join two objects; -1 if there is none.
function lastRefusedJoin(objects) {
  const ids = objects.map(({ id }) => id);
  const key = `${shot.name}/${ids}/${Boolean(shot.outlines)}`;
  if (lastRefusedJoin.key !== key) {
    const isApart = (index) => {
      const both = gapAt(shot, index, ids);
      return both && both.gap > limits.maxJoinedGap * Math.max(...both.sides);
    };
    const apart = framesTogether(objects).filter(isApart);
    Object.assign(lastRefusedJoin, { key, frame: apart.drop(limits.maxApart).next().value ?? -1 });
  }
  return lastRefusedJoin.frame;
}

// Yield the frames in which two objects both have rows, the last first.
function* framesTogether([one, other]) {
  for (const [first, last] of one.spans.toReversed())
    for (const [from, to] of other.spans.toReversed())
      for (let index = Math.min(last, to); index >= Math.max(first, from); index--) yield index;
}

// Say why some ids cannot be repaired from a frame on; empty if they can.
function objectionTo(kind, ids, start) {
  const objects = ids.map((id) => shot.objects.find((one) => one.id === id));
  if (objects.includes(undefined)) return `There is no object ${ids[objects.indexOf(undefined)]}.`;
  if (!isComplete(kind, ids)) return "";
  const changing = kind === "join" ? objects.slice(1) : objects;
  if (changing.every(({ spans }) => spans.at(-1)[1] < start))
    return "Nothing would change from this frame on.";
  if (kind !== "join" || start > lastRefusedJoin(objects)) return "";
  const until = shot.frames[lastRefusedJoin(objects)];
  return `${ids.join(" and ")} are both in view, and apart, as in frame ${until}. So they are two individuals, and cannot be joined.`;
}

function effectOf(kind, [one, other], when) {
  return {
    swap: `${one} and ${other} change places ${when}.`,
    join: `${other} becomes ${one} ${when}, so the id ${one} remains.`,
    remove: `The object ${one} loses its id and its rows ${when}.`,
  }[kind];
}

const isComplete = (kind, ids) => new Set(ids).size === (kind === "remove" ? 1 : 2);

function showCommand() {
  const kind = $("#kind").value;
  const ids = chosenIds();
  const from = kind === "swap" || $("#scope").value === "from" ? shot.frames[frame] : undefined;
  const objection = objectionTo(kind, ids, from === undefined ? 0 : frame);
  const isValid = isComplete(kind, ids) && !objection;
  setCommand($("#command"), isValid ? repairCommand(shot, kind, ids, from) : "");
  const when = from === undefined ? "in all frames" : `from frame ${from} on`;
  $("#effect").textContent = isValid ? effectOf(kind, ids, when) : "";
  $("#reversal").textContent = isValid && kind === "swap" ? reversalWarning(ids, frame) : objection;
  $("#reversal").hidden = !$("#reversal").textContent;
}

$("#one").oninput = $("#other").oninput = $("#scope").onchange = () => render();
$("#kind").onchange = () => {
  $("#other").hidden = $("#kind").value === "remove";
  $("#scope").hidden = $("#kind").value === "swap";
  $("#scope").value = "all";
  render();
};
