"""Make Linux look like macOS or Windows to lrtl's own code.

Libraries keep their Linux builds, which need what is hidden here. So modules and functions are
hidden only from importers in `lrtl`. This shows nothing about the libraries on those systems.
"""

import builtins
import io
import os
import sys
from types import ModuleType

import psutil

NOT_ON_MACOS = """
os.sched_getaffinity os.sched_setaffinity os.posix_fadvise os.posix_fallocate os.fdatasync
os.O_TMPFILE os.memfd_create os.pidfd_open os.copy_file_range
"""
NOT_ON_WINDOWS = """
snakemake fcntl grp pwd resource termios os.fork os.getuid os.geteuid os.uname os.killpg os.getpgid
os.setsid os.statvfs os.sysconf os.pathconf os.mkfifo os.nice os.pread os.pwrite
os.symlink os.O_DIRECTORY os.O_NOFOLLOW os.O_NONBLOCK signal.SIGALRM signal.SIGHUP signal.SIGKILL
signal.SIGPIPE signal.SIGUSR1 signal.alarm signal.setitimer signal.pthread_sigmask
os.getloadavg os.chown
"""
_import, _open, _rename = builtins.__import__, io.open, os.rename


def simulate(system: str) -> None:
    """Change this process for good. `system` is `Darwin` or `Windows`."""
    hidden = {*NOT_ON_MACOS.split()}
    if system == "Windows":
        hidden |= {*NOT_ON_WINDOWS.split()}
        builtins.open = io.open = _open_as_on_windows
        io.text_encoding = lambda encoding, _=2: encoding or "locale"
        os.rename = _rename_as_on_windows
        sys.addaudithook(_check_files_as_on_windows)
    else:
        del psutil.Process.io_counters  # Snakemake's benchmarks ask for it
        sys.addaudithook(_check_as_on_macos)
    lacking = {name: _without(name, hidden) for name in ("os", "platform", "signal")}
    lacking["platform"].system = lambda: system

    def import_without_hidden(name, globals=None, locals=None, fromlist=(), level=0):
        if _is_lrtl(globals or {}):
            if name.partition(".")[0] in hidden:
                raise ModuleNotFoundError(f"No module named {name!r} on {system}")
            if name in lacking:
                return lacking[name]
        return _import(name, globals, locals, fromlist, level)

    builtins.__import__ = import_without_hidden


def _without(name: str, hidden: set[str]) -> ModuleType:
    """Copy a module without its hidden attributes."""
    copy, attributes = ModuleType(name), vars(_import(name)).items()
    vars(copy).update({key: value for key, value in attributes if f"{name}.{key}" not in hidden})
    return copy


def _is_lrtl(module_globals: dict) -> bool:
    """Tell whether a module is part of lrtl, even if it runs as `__main__`."""
    return (module_globals.get("__package__") or "").partition(".")[0] == "lrtl"


def _is_called_by_lrtl() -> bool:
    """Tell whether lrtl makes a call, directly or through the standard library's wrappers."""
    frame, wrappers = sys._getframe(), (__name__, "pathlib", "shutil", "multiprocessing")
    while frame and frame.f_globals.get("__name__", "").startswith(wrappers):
        frame = frame.f_back
    return bool(frame) and _is_lrtl(frame.f_globals)


def _check_as_on_macos(event: str, arguments: tuple) -> None:
    """Hide /proc and /sys, and refuse to fork, which the system's libraries may not survive."""
    if event == "open" and str(arguments[0]).startswith(("/proc/", "/sys/")):
        if _is_called_by_lrtl():
            raise FileNotFoundError(arguments[0])
    elif event == "os.fork" and _is_called_by_lrtl():
        raise RuntimeError("a forked process may crash on macOS")


def _open_as_on_windows(
    file, mode="r", buffering=-1, encoding=None, errors=None, newline=None, **k
):
    """Open a file. Text is in code page 1252 by default, and its lines end in CR LF."""
    if "b" not in mode and _is_called_by_lrtl():
        if str(file).startswith(("/proc/", "/sys/")):
            raise FileNotFoundError(file)
        encoding = "cp1252" if encoding in (None, "locale") else encoding
        newline = "\r\n" if newline is None and "r" not in mode else newline
    return _open(file, mode, buffering, encoding, errors, newline, **k)


def _rename_as_on_windows(source, target, **folders):
    """Rename a file or folder, but never over an existing one."""
    if _is_called_by_lrtl() and not folders and os.path.lexists(target):
        raise FileExistsError(f"Windows does not rename {source} over {target}")
    _rename(source, target, **folders)


def _check_files_as_on_windows(event: str, arguments: tuple) -> None:
    """Refuse to rename or delete a file that this process has open, or a folder above one."""
    count = {"os.rename": 2, "os.remove": 1, "shutil.rmtree": 1}.get(event)
    if not count or not _is_called_by_lrtl():
        return
    opened = [os.path.realpath(entry) for entry in os.scandir("/proc/self/fd")]
    for path in map(os.path.realpath, map(os.fsdecode, arguments[:count])):
        if any(name == path or name.startswith(f"{path}/") for name in opened):
            raise PermissionError(f"Windows does not move or delete {path} while it is open")
