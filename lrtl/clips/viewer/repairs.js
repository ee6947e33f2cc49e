// Choose ids, and give the command that repairs them.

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

// Say so if a swap of two ids from a frame would reverse an earlier swap of the same encounter.
// One that is far away, or that repairs another contact, is of another encounter.
function reversalWarning(ids, index) {
  const distance = (start) => Math.abs(start - index);
  const isOfOther = (start) =>
    shot.contacts.some((one) => one.repairedFrom === start && !isAround(one, index));
  const isInContact = shot.contacts.some(
    (one) => isAround(one, index) && ids.every((id) => one.ids.includes(id)),
  );
  const [nearest] = swapsOf(ids)
    .filter((start) => distance(start) <= NEAR_FRAMES && !(isInContact && isOfOther(start)))
    .sort((a, b) => distance(a) - distance(b));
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

// Say why some ids cannot be repaired from the frame that is shown; empty if they can.
function objectionTo(kind, ids) {
  const objects = ids.map((id) => shot.objects.find((one) => one.id === id));
  if (objects.includes(undefined)) return `There is no object ${ids[objects.indexOf(undefined)]}.`;
  const changing = kind === "join" ? objects.slice(1) : objects;
  const hasEnded = changing.length && changing.every(({ spans }) => spans.at(-1)[1] < frame);
  return hasEnded && isComplete(kind, ids) ? "Nothing would change from this frame on." : "";
}

const isComplete = (kind, ids) => new Set(ids).size === (kind === "remove" ? 1 : 2);

function showCommand() {
  const kind = $("#kind").value;
  const ids = chosenIds();
  const objection = objectionTo(kind, ids);
  const isValid = isComplete(kind, ids) && !objection;
  setCommand($("#command"), isValid ? repairCommand(shot, kind, ids, shot.frames[frame]) : "");
  $("#reversal").textContent = isValid && kind === "swap" ? reversalWarning(ids, frame) : objection;
  $("#reversal").hidden = !$("#reversal").textContent;
}

$("#one").oninput = $("#other").oninput = () => render();
$("#kind").onchange = () => {
  $("#other").hidden = $("#kind").value === "remove";
  render();
};
