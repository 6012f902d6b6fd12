"""Makes all calls of scenario.py with each generated client, against a daemon of its own. Started by `run`."""

import json
import signal
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

from python_client import PythonClient
from scenario import CALLS, NAMES, Call
from typescript_client import TypeScriptClient
from world import TOKENS, running, wait

DOCUMENT = Path(__file__).resolve().parents[2] / "docs/openapi.json"

Client = PythonClient | TypeScriptClient


def succeed(client: Client, index: int, call: Call, names: dict[str, str], address: str) -> Any:
    status, answer = 0, None

    def attempt() -> bool:
        nonlocal status, answer
        status, answer = client.call(index, call, names | call.names, address, TOKENS[call.caller])
        if status in (400, 401, 403, 405, 415, 500):
            sys.exit(f"{call.operation} answers {status}: {answer}")
        return status < 300 and call.until(answer)

    wait(lambda: f"{call.operation} answers {status}: {answer}", attempt)
    return answer


def main(work: Path, languages: list[str]) -> None:
    paths = json.loads(DOCUMENT.read_text())["paths"]
    routes = {route["operationId"]: (method, path) for path in paths for method, route in paths[path].items()}
    if differing := routes.keys() ^ {call.operation for call in CALLS}:
        sys.exit(f"tests/clients/scenario.py and docs/openapi.json differ in these operations: {sorted(differing)}")
    clients = {
        "python": lambda: PythonClient(work, DOCUMENT),
        "typescript": lambda: TypeScriptClient(work, DOCUMENT, CALLS, routes),
    }
    if unknown := set(languages) - clients.keys():
        sys.exit(f"there is no client for {sorted(unknown)}; expected python or typescript")
    for language in languages or clients:
        client: Any = clients[language]()
        with closing(client), running() as address:
            names = dict(NAMES)
            for index, call in enumerate(CALLS):
                answer = succeed(client, index, call, names, address)
                if call.keeps:
                    names[call.keeps] = answer["id"]
        print(f"{language}: {len(CALLS)} calls of all {len(routes)} routes succeeded", flush=True)


# So that the brokers and the daemon end with this script.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
main(Path(sys.argv[1]), sys.argv[2:])
