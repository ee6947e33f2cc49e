"""Limits on the threads of libraries, when calls overlap."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from threadpoolctl import threadpool_info

from lrtl.machine.state import limit_threads, preserved_state
from lrtl.machine.threads import ONE_THREAD


def blas_threads():
    libraries = (one for one in threadpool_info() if one["user_api"] == "blas")
    return {one["filepath"]: one["num_threads"] for one in libraries}


def test_the_last_call_restores_blas_although_another_thread_limited_it(request):
    request.addfinalizer(limit_threads(2))
    before = blas_threads()  # a library that was built without threads stays at 1
    assert 2 in before.values()
    with ThreadPoolExecutor(1) as first, ThreadPoolExecutor(1) as second:
        calls = {first: ExitStack(), second: ExitStack()}
        for thread, call in calls.items():
            for block in (preserved_state(), ONE_THREAD):
                thread.submit(call.enter_context, block).result()
        seen = [blas_threads()]
        for thread, call in calls.items():
            thread.submit(call.close).result()
            seen.append(blas_threads())
    limited = dict.fromkeys(before, 1)
    assert seen == [limited, limited, before]
