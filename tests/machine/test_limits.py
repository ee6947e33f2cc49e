"""Limits on the threads of libraries, when calls overlap."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from threadpoolctl import threadpool_info

from lrtl.machine.state import limit_threads, preserved_state
from lrtl.machine.threads import ONE_THREAD


def blas_threads():
    return {one["num_threads"] for one in threadpool_info() if one["user_api"] == "blas"}


def test_the_last_call_restores_blas_although_another_thread_limited_it(request):
    request.addfinalizer(limit_threads(2))
    with ThreadPoolExecutor(1) as first, ThreadPoolExecutor(1) as second:
        calls = {first: ExitStack(), second: ExitStack()}
        for thread, call in calls.items():
            for block in (preserved_state(), ONE_THREAD):
                thread.submit(call.enter_context, block).result()
        seen = [blas_threads()]
        for thread, call in calls.items():
            thread.submit(call.close).result()
            seen.append(blas_threads())
    assert seen == [{1}, {1}, {2}]
