"""Calls routes through the client that openapi-python-client generates."""

import importlib
import inspect
import json
import subprocess
import sys
from pathlib import Path
from typing import Any, get_args

import httpx

PACKAGE = "strait_client"


def keep_first_event(response: httpx.Response) -> None:
    """The generated functions read a whole response, but the stream of events never ends."""
    if response.headers.get("content-type", "").startswith("text/event-stream"):
        stream = response.stream
        assert isinstance(stream, httpx.SyncByteStream)
        response.stream = httpx.ByteStream(next(iter(stream)))
        stream.close()


class PythonClient:
    def __init__(self, work: Path, document: Path) -> None:
        options = ["--meta", "none", "--overwrite", "--fail-on-warning", "--output-path", str(work / PACKAGE)]
        subprocess.run(["openapi-python-client", "generate", "--path", str(document), *options], check=True)
        sys.path.insert(0, str(work))
        self.modules = {
            path.stem: f"{PACKAGE}.api.{path.parent.name}.{path.stem}" for path in (work / PACKAGE).glob("api/*/*.py")
        }

    def call(self, _index: int, call: Any, names: dict[str, str], address: str, token: str) -> tuple[int, Any]:
        function = importlib.import_module(self.modules[call.operation]).sync_detailed
        parameters = inspect.signature(function).parameters
        required = (name for name, parameter in parameters.items() if parameter.kind != parameter.KEYWORD_ONLY)
        arguments = {name: names[name] for name in required} | call.query
        if call.body is not None:
            model = parameters["body"].annotation
            arguments["body"] = (get_args(model) or [model])[0].from_dict(call.body)
        client = importlib.import_module(PACKAGE).AuthenticatedClient(
            base_url=address,
            token=token,
            timeout=httpx.Timeout(60),
            raise_on_unexpected_status=True,
            httpx_args={"event_hooks": {"response": [keep_first_event]}, "trust_env": False},
        )
        with client:
            response = function(client=client, **arguments)
        # What the scenario sees has passed through the generated models.
        if hasattr(response.parsed, "to_dict"):
            return response.status_code, json.loads(json.dumps(response.parsed.to_dict()))
        if response.parsed is None and response.content and response.status_code < 300:
            sys.exit(f"{call.operation}: the client has no type for the body of status {response.status_code}")
        return response.status_code, response.parsed

    def close(self) -> None:
        sys.path.pop(0)
