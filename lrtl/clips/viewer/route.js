// Show what the page's address names: a shot, or the overview. This script comes last.

const OVERVIEW_FROM = 2; // clips

function route() {
  clearTimeout(jump.timer);
  const asked = new URLSearchParams(location.hash.slice(1)),
    start = asked.get("frame") ?? undefined;
  let index = shots.findIndex((one) => one.name === asked.get("clip"));
  if (index < 0 && location.hash !== "#all" && shots.length < OVERVIEW_FROM && !damage.length)
    index = 0;
  $("#overview").hidden = index >= 0;
  $("#player").hidden = index < 0;
  pause();
  if (index < 0) {
    setFullScreen(false);
    return showOverview();
  }
  const contact = asked.get("contact");
  if (shots[index] === shot && start !== undefined && !shot.is_photo)
    return openFrame(start, contact);
  showShot(index, start, contact);
  scrollTo(0, 0);
}

window.onhashchange = route;
route();
