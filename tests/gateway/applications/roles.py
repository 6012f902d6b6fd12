"""What the Python applications share. ../README.md describes their arguments and their journal."""

import itertools
import json
import logging
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator

NAME, BOOTSTRAP, AUTHORITY = sys.argv[1:4]
PLAIN, TXN = f"{NAME}.plain", f"{NAME}.txn"
PARTITIONS = 2
RECORD_SECONDS, TRANSACTION_SECONDS = 0.3, 1.0
journal_lock = threading.Lock()
Role = Callable[[str], None]


def note(role: str, event: str, *detail: object) -> None:
    with journal_lock:
        print(json.dumps([int(time.time() * 1000), role, event, " ".join(map(str, detail))]), flush=True)


def numbers(role: str, interval: float) -> Iterator[int]:
    for number in itertools.count():
        note(role, "sent", number)
        yield number
        time.sleep(interval)


def play(role: str, work: Role) -> None:
    try:
        work(role)
    except Exception as error:
        logging.exception(role)
        note(role, "fatal", repr(error))


def run(produce: Role, transact: Role, consume: Role) -> None:
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(threadName)s %(levelname)s %(message)s")
    roles = {"idempotent": produce, "transactional": transact, "member-1": consume, "member-2": consume}
    for role, work in roles.items():
        threading.Thread(target=play, args=(role, work), name=role, daemon=True).start()
    sys.stdin.read()
    os._exit(0)
