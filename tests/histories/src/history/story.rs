//! A history in words, with the `strait` commands that an operator would type.

use std::fmt::{Display, Formatter, Result};

use strait_wire::api_key::ApiKey;
use strait_wire::error_code::ErrorCode;

use super::*;

impl Display for Setup {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let sites = Vec::from_iter(self.clusters().iter().map(ToString::to_string)).join(", ");
        writeln!(
            f,
            "The clusters are {sites}. Applications begin at east, which has the empty topics orders, prices and events."
        )?;
        writeln!(
            f,
            "They follow each move. \"The world of a story\" in tests/histories/README.md has the settings."
        )?;
        for flow in &self.flows {
            write!(f, "The flow {} is configured", flow.pair)?;
            let keys = flow.keys();
            let unusual = keys
                .as_object()
                .into_iter()
                .flatten()
                .filter(|(key, _)| !["source", "target"].contains(&key.as_str()));
            for (index, (key, value)) in unusual.enumerate() {
                write!(f, "{} {key} = {value}", if index == 0 { " with" } else { "," })?;
            }
            writeln!(f, ".")?;
        }
        match (self.daemons, self.are_workers) {
            (1, false) => {}
            (count, false) => {
                writeln!(f, "{count} daemons have the same flows, so that all but one are standbys.")?
            }
            (count, true) => writeln!(f, "The daemons form a worker group of {count}.")?,
        }
        for (daemon, site) in self.worker_sites.iter().enumerate() {
            writeln!(f, "daemon-{daemon} has site = \"{site}\".")?;
        }
        if let Some(gateways) = self.gateways {
            gateways.fmt(f)?;
        }
        match self.catch_up {
            CatchUp::Never => {}
            CatchUp::AfterStart => writeln!(f, "After the start, the flows get time to catch up.")?,
            CatchUp::AfterEachStep => writeln!(f, "After each step, the flows get time to catch up.")?,
        }
        let operations = if self.has_acl_for_all { "all operations" } else { "Read and Write" };
        if self.authorizer != Authorizer::None {
            writeln!(
                f,
                "The clusters have an authorizer, and east allows the user app {operations} on its topics."
            )?;
        }
        for (site, dialect) in &self.registries {
            writeln!(
                f,
                "The Schema Registry of {site} is {dialect:?}, and each producer there registers a new schema."
            )?;
        }
        if self.has_prefixed_acl && self.authorizer == Authorizer::Standard {
            writeln!(f, "East allows the user loader to write to topics with the prefix ret.")?;
        }
        if self.has_writer_at_standby {
            writeln!(f, "Its standby allows the user loader to write to the copy of returns.")?;
        }
        if self.authorizer == Authorizer::OpenByDefault {
            writeln!(
                f,
                "The other clusters have allow.everyone.if.no.acl.found=true, and no ACLs for Strait."
            )?;
        }
        if self.has_three_brokers {
            writeln!(f, "The daemons see each cluster as three brokers.")?;
        }
        if self.expires_producers_soon {
            writeln!(f, "The brokers look for expired producers every 5 s.")?;
        }
        if self.has_hook {
            writeln!(f, "The daemons call a hook.")?;
        }
        if !self.allows_flush {
            writeln!(f, "The clusters refuse to create topics with flush.messages.")?;
        }
        match self.missing_calls {
            Some((site, Calls::Acls)) => {
                writeln!(f, "The cluster {site} does not offer the requests for ACLs.")
            }
            Some((site, Calls::Transactions)) => {
                writeln!(f, "The cluster {site} does not offer transactions.")
            }
            None => Ok(()),
        }
    }
}

impl Display for Gateways {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let Self { instances, round_trip_ms, west_broker_id, idempotent_producers, members, .. } = self;
        writeln!(
            f,
            "The gateway has {instances} instances, {round_trip_ms} ms from the clusters. West's broker has the id {west_broker_id}."
        )?;
        let alone = if self.has_consumer_without_group { ", a consumer without a group" } else { "" };
        let job = if self.has_job { ", a job that commits its offsets in transactions" } else { "" };
        let kind = match self.kind_of_members {
            Members::Dynamic => "members",
            Members::Static => "static members",
            Members::ConsumerProtocol => "KIP-848 members",
        };
        writeln!(
            f,
            "Its clients are {idempotent_producers} idempotent producers, the transactional app-ledger{alone}{job} and {members} {kind} of billing."
        )
    }
}

impl Display for GatewayStep {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Move { accepts_loss: false, .. } => {
                write!(f, "The operator moves the clients to the standby.")
            }
            Self::Move { accepts_loss: true, .. } => write!(f, "The operator fails over to the standby."),
            Self::MoveTopic(topic) => write!(f, "The operator tries to move only {topic}."),
            Self::AwaitStep(step) => write!(f, "The operation reaches {step}."),
            Self::AwaitOperation => write!(f, "The operator waits for the operation, if one is running."),
            Self::Abort => write!(f, "The operator aborts the operation."),
            Self::OpenTransaction { seconds } => write!(f, "A transaction stays open for {seconds} s."),
            Self::StopCluster(role, Signal::Terminate) => write!(f, "The {role} cluster is stopped."),
            Self::StopCluster(role, Signal::Kill) => write!(f, "The {role} cluster is killed."),
            Self::StopCluster(role, Signal::Freeze) => write!(f, "The {role} cluster is frozen."),
            Self::StartClusters => write!(f, "The cluster that is down returns."),
            Self::CutDaemons(role) => write!(f, "The daemons are cut off from the {role} cluster."),
            Self::MendDaemons => write!(f, "The lines of the daemons are mended."),
            Self::CutGateway { gateway, from: Some(role) } => {
                write!(f, "The line from gateway-{gateway} to the {role} cluster is cut.")
            }
            Self::CutGateway { gateway, from: None } => write!(f, "The lines of gateway-{gateway} are cut."),
            Self::MendGateway(gateway) => write!(f, "The lines of gateway-{gateway} are mended."),
        }
    }
}

impl Display for Step {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Operator(command) => command.fmt(f),
            Self::Application(action) => action.fmt(f),
            Self::Fault(fault) => fault.fmt(f),
            Self::Gateway(step) => step.fmt(f),
            Self::Wait { seconds } => write!(f, "{seconds} s pass."),
        }
    }
}

impl Display for Move {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match (self.is_drill, self.operation) {
            (_, operation) if self.names_cluster => {
                let accepts_loss = if operation == Operation::Failover { " --accept-loss" } else { "" };
                write!(f, "$ strait move {} --to {}{accepts_loss}", self.flow, self.destination())?;
            }
            _ if self.declines_reverse() => {
                write!(f, "POST /v1/flows/{}/failover with reverse = false", self.flow)?
            }
            (false, Operation::Reverse) => write!(f, "$ strait failover reverse {}", self.flow)?,
            (false, operation) => write!(f, "POST /v1/flows/{}/{operation}", self.flow)?,
            (true, Operation::Promote) => write!(f, "$ strait failover drill {} switchover", self.flow)?,
            (true, operation) => write!(f, "$ strait failover drill {} {operation}", self.flow)?,
        }
        if let Some(topic) = self.only {
            write!(f, " --topics '.*{topic}.*'")?;
        }
        if let Some(unsent) = self.unsent {
            write!(f, " --unsent {unsent}")?;
        }
        write!(
            f,
            "{}{}",
            if self.force { " --force" } else { "" },
            if self.waits { "" } else { " --no-wait" }
        )
    }
}

impl Display for Command {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Move(one) => one.fmt(f),
            Self::Abort(flow) => write!(f, "$ strait failover abort {flow}"),
            Self::Approve(flow) => write!(f, "$ strait failover approve {flow}"),
            Self::Rehearse { flow, isolates: false } => write!(f, "$ strait failover drill {flow}"),
            Self::Rehearse { flow, isolates: true } => {
                write!(f, "$ strait failover drill {flow} isolate --for 20s")
            }
            Self::Pause { flow, seconds: None } => write!(f, "$ strait flow pause {flow}"),
            Self::Pause { flow, seconds: Some(seconds) } => {
                write!(f, "$ strait flow pause {flow} --for {seconds}s")
            }
            Self::Resume(flow) => write!(f, "$ strait flow resume {flow}"),
            Self::Restart(flow) => write!(f, "$ strait flow restart {flow}"),
            Self::Limit { flow, bytes_per_second } => {
                write!(f, "$ strait flow update {flow} --limit {bytes_per_second}")
            }
            Self::Delete(flow) => write!(f, "$ strait flow delete {flow}"),
            Self::Create(flow) => write!(f, "$ strait flow create {flow}"),
            Self::Topic { flow, topic, command } => match command {
                TopicCommand::ResetToEarliest => {
                    write!(f, "$ strait repair reset {flow} {topic} --to-earliest")
                }
                TopicCommand::ResetToLatest => {
                    write!(f, "$ strait repair reset {flow} {topic} --to-latest")
                }
                TopicCommand::Skip => {
                    write!(f, "$ strait repair skip {flow} {topic} --partition 0 --reason test")
                }
                TopicCommand::Limit => write!(f, "$ strait flow update {flow} --topic {topic} --limit 50000"),
                TopicCommand::Pause | TopicCommand::Resume => {
                    write!(f, "$ strait flow {command} {flow} --topic {topic}")
                }
                TopicCommand::Add | TopicCommand::Remove => {
                    write!(f, "$ strait flow update {flow} --{command}-topic {topic}")
                }
                TopicCommand::Recopy | TopicCommand::Restore | TopicCommand::Prune => {
                    write!(f, "$ strait repair {command} {flow} {topic}")
                }
            },
            Self::Edit { flow, edit, in_file } => {
                let (key, value) = edit.key_and_value();
                match in_file {
                    true => write!(
                        f,
                        "$ strait config reload   # after setting {key} = {value} for {flow} in the file"
                    ),
                    false => write!(f, "$ strait flow update {flow} '{key}={value}'"),
                }
            }
            Self::SyncGroups { flow, only: None } => write!(f, "$ strait tools group sync {flow}"),
            Self::SyncGroups { flow, only: Some(group) } => {
                write!(f, "$ strait tools group sync {flow} {group}")
            }
            Self::Convert(flow) => write!(f, "$ strait flow convert {flow}"),
            Self::SetLogLevel => write!(f, "$ strait tools log-level debug"),
            Self::Verify(flow) => write!(f, "$ strait flow verify {flow}"),
            Self::ResetOverrides(flow) => write!(f, "$ strait config reset {flow}"),
            Self::Drain { daemon, undo } => {
                write!(f, "$ strait tools worker drain daemon-{daemon}{}", if *undo { " --undo" } else { "" })
            }
            Self::FollowStatus => write!(f, "$ strait status   # and the next steps that it names"),
            Self::FollowPlan => write!(f, "$ strait config plan   # and the commands that it advises"),
        }
    }
}

impl Display for Action {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Write(Write { topic, count, records, over_seconds, at }) => {
                write!(
                    f,
                    "An application writes {count} record{} to {topic}",
                    if *count == 1 { "" } else { "s" }
                )?;
                if let Some(site) = at {
                    write!(f, " at {site}")?;
                }
                f.write_str(match records {
                    Records::Plain => "",
                    Records::Old => " with timestamps from two days ago",
                    Records::Committed => " in a transaction that it commits",
                    Records::Aborted => " in a transaction that it aborts",
                    Records::Oversized => ", of which the last is oversized",
                })?;
                if *over_seconds > 0 {
                    write!(f, ", during the next {over_seconds} s.")
                } else {
                    f.write_str(".")
                }
            }
            Self::Read { group, topic, count, stays_seconds } => {
                write!(f, "The group {group} reads up to {count} records of {topic}")?;
                if *stays_seconds > 0 {
                    write!(f, ", and stays for {stays_seconds} s.")
                } else {
                    f.write_str(".")
                }
            }
            Self::AddPartition(topic) => write!(f, "An application adds a partition to {topic}."),
            Self::DeleteTopic(topic) => write!(f, "An application deletes {topic}."),
            Self::Configure(topic, config) => {
                let (key, value) = config.key_and_value();
                write!(f, "An application sets {key}={value} on {topic}.")
            }
            Self::DeleteGroup(group) => write!(f, "The group {group} is deleted."),
            Self::Grant(user, topic) => write!(f, "The user {user} is allowed to read and write {topic}."),
            Self::DraftSchema => write!(f, "The subject Draft is registered at east."),
            Self::PurgeSchema => write!(f, "The subject Draft is deleted permanently at east."),
            Self::Revoke(user, topic) => write!(f, "The ACLs of the user {user} on {topic} are deleted."),
        }
    }
}

impl Display for Meddling {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Write { topic, count, records } => {
                write!(f, "a super user writes {count} records to {topic} ({records:?})")
            }
            Self::Configure(topic, config) => {
                let (key, value) = config.key_and_value();
                write!(f, "somebody sets {key}={value} on {topic}")
            }
            Self::DeleteGroup(group) => write!(f, "the group {group} is deleted"),
            Self::Copy { topic, has_hole } => {
                write!(
                    f,
                    "another replicator copies {topic}{}",
                    if *has_hole { ", and loses some records" } else { "" }
                )
            }
        }
    }
}

impl Display for Process {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Broker(site) => site.fmt(f),
            Self::Daemon(number) => write!(f, "daemon-{number}"),
            Self::Gateway(number) => write!(f, "gateway-{number}"),
        }
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Stop(process, Signal::Terminate) => write!(f, "The process {process} is stopped."),
            Self::Stop(process, Signal::Kill) => write!(f, "The process {process} is killed."),
            Self::Stop(process, Signal::Freeze) => write!(f, "The process {process} is frozen."),
            Self::Start(process, disk) => {
                write!(f, "The process {process} returns")?;
                match disk {
                    Disk::Whole => write!(f, "."),
                    Disk::Shorter => write!(f, " without some of the bytes that it had not flushed."),
                    Disk::Snapshot => write!(f, " from its last snapshot, or empty if none was taken."),
                    Disk::Without(topic) => write!(f, " without the records of {topic}."),
                    Disk::Empty => write!(f, " empty, with its cluster id."),
                    Disk::Rebuilt => write!(f, " empty, with a new cluster id."),
                }
            }
            Self::Snapshot(site) => write!(f, "A snapshot of {site} is taken."),
            Self::Cut { site, daemon: None } => write!(f, "The daemons are cut off from {site}."),
            Self::Cut { site, daemon: Some(daemon) } => {
                write!(f, "The line from daemon-{daemon} to {site} is cut.")
            }
            Self::Slow { site, round_trip_ms } => {
                write!(f, "A round trip to {site} takes {round_trip_ms} ms.")
            }
            Self::Stall { site, seconds } => {
                write!(f, "The open connections to {site} stall for {seconds} s.")
            }
            Self::Delay { site, seconds } => {
                write!(f, "The next records for {site} take {seconds} s to arrive.")
            }
            Self::Elect(site, Election::Rotation) => {
                write!(f, "Each partition of {site} gets another leader.")
            }
            Self::Elect(site, Election::Failure(broker)) => {
                write!(f, "The broker {} of {site} is the one that is down.", broker + 1)
            }
            Self::Mend(site) => write!(f, "The lines to {site} are mended."),
            Self::Refuse(site, Refusal { api_key, error_code, takes_effect, topic, seconds }) => {
                write!(
                    f,
                    "The cluster {site} answers {} with {}",
                    ApiKey(*api_key).name(),
                    ErrorCode(*error_code).name()
                )?;
                if let Some(topic) = topic {
                    write!(f, " for {topic}")?;
                }
                if *takes_effect {
                    write!(f, ", although it carries the request out,")?;
                }
                match seconds {
                    Some(seconds) => write!(f, " during the next {seconds} s."),
                    None => write!(f, " once."),
                }
            }
            Self::Expire(site, topic) => write!(f, "Retention deletes all records of {topic} at {site}."),
            Self::DeleteRecords(site, topic) => write!(f, "The older half of {topic} is deleted at {site}."),
            Self::AtStandby(flow, meddling) => write!(f, "At the target of {flow}, {meddling}."),
            Self::PassDays(days) => write!(f, "{days} days pass."),
        }
    }
}
