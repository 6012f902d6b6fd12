"""How checks wait and fail."""

import time
from collections.abc import Callable

LIMIT_SECONDS = 120


class Failure(Exception):
    """The reasons for which a check has failed, one in each argument."""


def require(condition: object, problem: str) -> None:
    if not condition:
        raise Failure(problem)


def until[T](what: str, state: Callable[[], T | None], seconds: float = LIMIT_SECONDS, interval: float = 0.2) -> T:
    """Returns the first true result of `state`, which may raise OSError or Failure to say why it has none."""
    deadline = time.monotonic() + seconds
    while True:
        reasons: tuple[object, ...] = ()
        try:
            if result := state():
                return result
        except Failure as failure:
            reasons = failure.args
        except OSError as error:
            reasons = (repr(error),)
        if time.monotonic() > deadline:
            raise Failure(f"{clock()} waited {seconds:.0f} s for {what}", *reasons)
        time.sleep(interval)


def clock(moment: float | None = None) -> str:
    moment = moment or time.time()
    return f"{time.strftime('%H:%M:%S', time.localtime(moment))}.{int(moment % 1 * 1000):03}"
