"""The checks in the order in which they run, and how their results are printed."""

import time
import traceback
from collections.abc import Callable

import addresses
import connections
import failures
import switches
from suite import Result, Suite
from waiting import Failure

# Those that spoil the applications or stop a cluster come late, so that the others can share them.
CHECKS: dict[str, Callable[[Suite], Result]] = {
    "direct": switches.without_gateway,
    "restart": switches.restart_without_gateway,
    "1": switches.libraries_cross_switches,
    "2": switches.switches_are_invisible,
    "3": switches.kip848_members_return,
    "8": switches.open_transaction_aborts_switch,
    "7": failures.kills_at_every_step,
    "6": failures.instance_is_suspended,
    "4": switches.equal_producer_ids,
    "10": addresses.no_real_addresses,
    "names": addresses.tls_names,
    "certificates": addresses.client_certificates,
    "5": failures.source_is_killed,
    "9": failures.instances_restart_alone,
    "connections": connections.idle_connections,
}


def passes(suite: Suite, name: str) -> bool:
    began = time.time()
    suite.stage.problems = []
    suite.stage.note(f"check {name} begins")
    try:
        result = CHECKS[name](suite)
    except Failure as failure:
        result = Result("did not finish", [str(reason) for reason in failure.args][:12])
        result.problems += suite.workload.described("fatal", "error", "aborted", since=began)[:10]
    except Exception:
        result = Result("did not finish", [traceback.format_exc()])
    problems = list(dict.fromkeys(suite.stage.problems + result.problems))
    lines = [f"{name:<12} {'FAILED' if problems else 'passed'} {time.time() - began:4.0f} s  {result.figures}"]
    report = "\n    ".join(lines + problems)
    print(report, flush=True)
    with (suite.stage.logs / "results.log").open("a") as log:
        print(report, file=log)
    if problems:
        suite.discard()
    return not problems
