"""Carries one context variable into threads, for which Python has no hook.

Work that starts while the variable is empty is passed on untouched.
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from threading import Thread
from typing import Any


@functools.cache
def carry_into_threads(variable: ContextVar[tuple[Any, ...]]) -> None:
    start = Thread.start
    submit: Callable[..., Any] = ThreadPoolExecutor.submit

    def run_with(value: Any, work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        token = variable.set(value)
        try:
            return work(*args, **kwargs)
        finally:
            variable.reset(token)

    @functools.wraps(start)
    def start_with_value(thread: Thread) -> None:
        if value := variable.get():
            vars(thread)["run"] = functools.partial(run_with, value, thread.run)
        start(thread)

    @functools.wraps(submit)
    def submit_with_value(pool: ThreadPoolExecutor, work: Any, /, *args: Any, **kwargs: Any) -> Any:
        if not (value := variable.get()):
            return submit(pool, work, *args, **kwargs)
        # A thread that the pool starts now will also serve other callers.
        return run_with((), submit, pool, functools.partial(run_with, value, work), *args, **kwargs)

    Thread.start = start_with_value  # type: ignore[assignment]
    ThreadPoolExecutor.submit = submit_with_value  # type: ignore[assignment]
