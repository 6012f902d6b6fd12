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


def first_event(client: httpx.Client, request: dict[str, Any]) -> tuple[int, Any]:
    """The generator has no support for server-sent events: its function would wait for the end of the stream."""
    with client.stream(**request) as response:
        data = next(line for line in response.iter_lines() if line.startswith("data:")).removeprefix("data:")
    event = importlib.import_module(f"{PACKAGE}.models").FlowEvent.from_dict(json.loads(data))
    return response.status_code, event.to_dict()


class PythonClient:
    def __init__(self, work: Path, document: Path) -> None:
        options = ["--meta", "none", "--overwrite", "--fail-on-warning", "--output-path", str(work / PACKAGE)]
        subprocess.run(["openapi-python-client", "generate", "--path", str(document), *options], check=True)
        sys.path.insert(0, str(work))
        self.modules = {
            path.stem: f"{PACKAGE}.api.{path.parent.name}.{path.stem}" for path in (work / PACKAGE).glob("api/*/*.py")
        }

    def call(self, _index: int, call: Any, names: dict[str, str], address: str, token: str) -> tuple[int, Any]:
        module = importlib.import_module(self.modules[call.operation])
        function = module.sync_detailed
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
            httpx_args={"trust_env": False},
        )
        with client:
            if call.operation == "follow_events":
                return first_event(client.get_httpx_client(), module._get_kwargs())
            response = function(client=client, **arguments)
        # What the scenario sees has passed through the generated models.
        if hasattr(response.parsed, "to_dict"):
            return response.status_code, json.loads(json.dumps(response.parsed.to_dict()))
        if response.parsed is None and response.content and response.status_code < 300:
            sys.exit(f"{call.operation}: the client has no type for the body of status {response.status_code}")
        return response.status_code, response.parsed

    def close(self) -> None:
        sys.path.pop(0)
