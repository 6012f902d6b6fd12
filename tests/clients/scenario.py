"""Calls of every route, in an order in which each of them can succeed."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Call:
    """It is repeated until its status is 2xx and `until` accepts its answer, because the daemon needs time."""

    operation: str
    body: dict[str, Any] | None = None
    query: dict[str, Any] = field(default_factory=dict)
    # Path parameters that differ from NAMES.
    names: dict[str, str] = field(default_factory=dict)
    until: Callable[[Any], bool] = lambda _: True
    # The path parameter for which later calls use the id in this answer.
    keeps: str | None = None
    # The name of the token.
    caller: str = "alice"


NAMES = {"flow": "east--west", "topic": "orders", "group": "billing", "alias": "east", "worker": "first"}
DRY = {"dry_run": True}
NORTH = {"flow": "east--north"}
LATEST = {"operation": "latest"}


def has_state(state: str) -> Callable[[Any], bool]:
    return lambda answer: bool(answer["state"] == state)


def has_rows(name: str) -> Callable[[Any], bool]:
    return lambda answer: bool(answer[name])


def approved(operation: str) -> list[Call]:
    return [
        Call(operation, {}, DRY, until=lambda plan: not plan.get("refused")),
        Call(operation, {}, {"reason": "test"}, keeps="operation"),
        Call("approve", caller="bob"),
        Call("get_failover_operation", until=has_state("done")),
    ]


READING = [
    Call("get_version"),
    Call("get_flow", until=has_state("running")),
    Call("list_flows", until=has_rows("flows")),
    Call("list_clusters", until=has_rows("clusters")),
    Call("get_cluster", until=has_rows("brokers")),
    Call("get_configuration"),
    Call("get_flow_configuration"),
    Call("list_topics", until=has_rows("topics")),
    Call("list_partitions", query={"limit": 1}, until=has_rows("next_page_token")),
    Call("list_groups", until=has_rows("groups")),
    Call("get_group", until=has_rows("partitions")),
    Call("list_checkpoints", until=has_rows("checkpoints")),
    Call("list_heartbeats", until=has_rows("heartbeats")),
    Call("list_configs"),
    Call("list_acls"),
    Call("list_client_quotas"),
    Call("list_scram_users"),
    Call("list_workers", until=has_rows("workers")),
    Call("get_rpo"),
    Call("get_active"),
    Call("get_gateway", until=has_rows("instances")),
    Call("evaluate_readiness", until=has_rows("is_ready")),
    Call("get_readiness"),
    Call("list_differences", until=has_rows("differences")),
    Call("get_protection", until=has_rows("topic_sets")),
    Call("list_readiness", until=has_rows("flows")),
    Call("translate_offsets", {"offsets": [{"topic": "orders", "partition": 0, "offset": 0}]}),
    Call("follow_events"),
    Call("get_log"),
    Call("get_log_level"),
]

CHECKING = [
    Call("verify_flow", {"topics": ["orders"]}, keeps="verification"),
    Call("pause_verification"),
    Call("resume_verification"),
    Call("get_verification", until=has_state("done")),
    Call("list_verifications", until=has_rows("verifications")),
    Call("sync_groups", {}),
    Call("sync_group", {}),
    Call("rehearse"),
    Call("list_drills", until=has_rows("drills")),
    Call("get_drill", names=LATEST),
    Call("run_drill", {"mode": "isolate", "isolate_ms": 1000}, DRY),
]

MOVING = [
    Call("restore_topic", query=DRY, names={"topic": "retired"}),
    Call("accept_difference", {"name": "topic/retired"}, until=has_state("accepted")),
    # Otherwise the reverse flow would copy it back.
    Call("prune_topic", names={"topic": "retired"}),
    Call("failover", {}, {"reason": "test"}),
    Call("abort"),
    Call("get_failover_operation", until=has_state("aborted")),
    *approved("promote"),
    Call("get_operation"),
    Call("get_report", names=LATEST),
    Call("reverse", {}, DRY),
    Call("move_clients", {"to": "east"}, DRY),
    *approved("failback"),
    Call("list_reports", until=has_rows("reports")),
]

CHANGING = [
    Call("set_log_level", {"filter": "info", "duration_ms": 1000}),
    Call("drain_worker", {}, DRY),
    Call("create_flow", {"source": "east", "target": "north", "topics": ["orders"], "shards": 1}),
    Call("change_flow", {"rpo_target_ms": 5000}, names=NORTH),
    Call("convert_flow", query=DRY, names=NORTH),
    Call("retire_cluster", query=DRY, names={"alias": "north"}),
    Call("delete_flow", names=NORTH),
    Call("limit_flow", {"rate_limit_bytes": 1_000_000}),
    Call("limit_topic", {"rate_limit_bytes": 1_000_000}),
    Call("pause_topic", {"partitions": [0]}),
    Call("resume_topic", {"partitions": [0]}),
    Call("skip_records", {"partition": 0, "first_offset": 0, "last_offset": 0}, DRY),
    Call("accept_losses", {"partitions": [0]}, DRY),
    Call("reset_topic", {"to": "earliest"}, DRY),
    Call("recopy_topic", query=DRY),
    Call("remove_topic"),
    Call("add_topic"),
    Call("list_ledger"),
    Call("restart_flow"),
    Call("pause_flow", query={"duration_ms": 60_000}),
    Call("resume_flow"),
    Call("get_drift", until=has_rows("overrides")),
    Call("plan_configuration", {}),
    Call("reload_configuration"),
    Call("reset_drift", {"flow": "east--west"}),
    Call("list_audit_log", until=has_rows("entries")),
]

CALLS = READING + CHECKING + MOVING + CHANGING
