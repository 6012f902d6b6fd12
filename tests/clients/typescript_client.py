"""Calls routes through openapi-fetch, with the types that openapi-typescript generates.

Each call of the scenario becomes a line of TypeScript, so that the compiler checks its path, parameters and body.
"""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

PROGRAM = """
import createClient, { type Client } from "openapi-fetch";
import type { paths } from "./schema.js";

type Answer = { data?: unknown; error?: unknown; response: Response };
export const connect = (baseUrl: string, token: string) =>
  createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });
export const calls: ((client: Client<paths>, names: Record<string, string>) => Promise<Answer>)[] = [
CALLS
];
"""

# Makes the call that each line of its input names, and prints the answer as a line.
DRIVER = """
import { createInterface } from "node:readline";
import { calls, connect } from "./calls.js";

for await (const line of createInterface({ input: process.stdin })) {
  const { index, names, address, token } = JSON.parse(line);
  let { data, error, response } = await calls[index](connect(address, token), names);
  if (data instanceof ReadableStream) {
    const reader = data.getReader();
    data = new TextDecoder().decode((await reader.read()).value);
    await reader.cancel();
  }
  console.log(JSON.stringify([response.status, data ?? error ?? null]));
}
"""


def line_of(call: Any, method: str, path: str) -> str:
    names = ", ".join(f"{name}: names.{name}" for name in re.findall(r"\{(\w+)\}", path))
    params = [f"path: {{ {names} }}"] * bool(names) + [f"query: {json.dumps(call.query)}"] * bool(call.query)
    options = [f"params: {{ {', '.join(params)} }}"]
    if call.body is not None:
        options.append(f"body: {json.dumps(call.body)}")
    if call.operation == "follow_events":
        options.append('parseAs: "stream"')
    return f'  (client, names) => client.{method.upper()}("{path}", {{ {", ".join(options)} }}),'


class TypeScriptClient:
    def __init__(self, work: Path, document: Path, calls: list[Any], routes: dict[str, tuple[str, str]]) -> None:
        # By default the generator takes a field with a default for required, which is true only of responses.
        generate = ["openapi-typescript", str(document), "--output", "schema.ts", "--default-non-nullable=false"]
        subprocess.run(generate, cwd=work, check=True)
        lines = "\n".join(line_of(call, *routes[call.operation]) for call in calls)
        (work / "calls.ts").write_text(PROGRAM.replace("CALLS", lines))
        (work / "driver.js").write_text(DRIVER)
        options = ["--strict", "--skipLibCheck", "--target", "es2022", "--module", "nodenext"]
        subprocess.run(["tsc", *options, "calls.ts"], cwd=work, check=True)
        pipe = subprocess.PIPE
        self.driver = subprocess.Popen(["node", "driver.js"], cwd=work, stdin=pipe, stdout=pipe, text=True)

    def call(self, index: int, call: Any, names: dict[str, str], address: str, token: str) -> tuple[int, Any]:
        assert self.driver.stdin and self.driver.stdout
        asked = {"index": index, "names": names, "address": address, "token": token}
        print(json.dumps(asked), file=self.driver.stdin, flush=True)
        status, answer = json.loads(self.driver.stdout.readline() or sys.exit(f"{call.operation}: the client ended"))
        return status, answer

    def close(self) -> None:
        self.driver.kill()
        self.driver.wait()
