// Build commands for a shell, and show them with a button that copies them.

const COPIED_MS = 2000; // for which the button confirms

// Name the page's folder, or a path in it, for a shell.
function shellPath(...parts) {
  let folder = ".";
  try {
    if (ON_DISK) folder = decodeURIComponent(location.pathname.replace(/\/[^/]*$/, ""));
  } catch {
    /* a path that is not UTF-8 */
  }
  const path = [folder, ...parts].join("/");
  if (/^\/[a-z]:\//i.test(path)) return `"${path.slice(1)}"`; // on Windows
  return /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}

const repairOf = (one) => `lrtl repair ${shellPath(...(one.folder ?? []), one.name)}`;

// Without the frame `from`, the repair covers all frames.
function repairCommand(one, kind, ids, from) {
  const command = `${repairOf(one)} --${kind} ${ids.join(" ")}`;
  if (from === undefined) return command;
  const flag = /^\w[\w.-]*$/.test(from)
    ? `--from ${from}`
    : `--from='${from.replaceAll("'", "'\\''")}'`;
  return `${command} ${flag}`;
}

function exportCommand(format) {
  const target = ["coco", "youtube-vis"].includes(format)
    ? `${format}.json`
    : format === "csv"
      ? "objects.csv"
      : format;
  return `lrtl export ${shellPath()} --to ${format} -o ${target}`;
}

// Split a text so that no line breaks within a flag, or between it and its numbers.
const unbroken = (text) =>
  text
    .split(/((?<=^|\s)--[a-z-]+(?: \d+)*)/)
    .map((part, n) => (n % 2 ? make("span", { className: "flag" }, part) : part));

// Fill an element with a command. Without a text it is hidden.
function setCommand(element, text) {
  element.hidden = !text;
  if (!element.firstChild) {
    const code = make("code");
    const button = make("button", { ariaLabel: "Copy the command", ariaLive: "polite" }, "Copy");
    button.onclick = () => copy(code, button);
    element.append(code, button);
  }
  if (element.firstChild.textContent !== text)
    element.firstChild.replaceChildren(...unbroken(text));
  return element;
}

const commandBox = (text) => setCommand(make("div", { className: "command" }), text);

async function copy(code, button) {
  getSelection().selectAllChildren(code);
  let isCopied = true;
  try {
    await navigator.clipboard.writeText(code.textContent);
  } catch {
    isCopied = document.execCommand("copy"); // a page from a server without HTTPS has no clipboard
  }
  button.textContent = isCopied ? "Copied" : "Selected";
  setTimeout(() => button.replaceChildren("Copy"), COPIED_MS);
}
