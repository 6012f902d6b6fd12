//! `strait tools consume`: records on standard output.

// How a record is printed.
mod format;
// Where reading begins.
mod from;
// The consumer's settings.
mod settings;

use std::time::Duration;

use clap::ValueEnum;
use strait_client::{
    AutoOffsetReset, Cluster, Consumer, ConsumerRecord, IsolationLevel, ListOffsetsAt, TopicPartition,
};
use tokio::time::Instant;

use super::kafka::{ConnectionArguments, run_async};
use crate::{Failure, output, stop};
use format::Format;
use from::From;

const CLOSE_WITHIN: Duration = Duration::from_secs(30);
/// For the first round of a group; brokers wait 3 s for other members (`group.initial.rebalance.delay.ms`).
const JOIN_WITHIN: Duration = Duration::from_secs(10);
const TURN: Duration = Duration::from_millis(500);

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Topic to read.
    topic: String,
    /// Where to start: beginning, end, an offset, -N for the last N offsets, or a time such as 2026-01-31T08:00:00Z. With
    /// --group, it applies only to partitions without a committed offset. If you omit it, auto.offset.reset in --command-config
    /// applies [default: end]
    #[arg(long, value_parser = from::parse, allow_hyphen_values = true)]
    from: Option<From>,
    /// Read only this partition.
    #[arg(long, conflicts_with = "group")]
    partition: Option<i32>,
    /// Join this consumer group, and commit the offsets of the printed records.
    #[arg(long)]
    group: Option<String>,
    /// Exit after this number of records.
    #[arg(long, value_name = "COUNT")]
    max_messages: Option<u64>,
    /// Exit after reading the records that existed when the command started.
    #[arg(long, conflicts_with = "group")]
    to_end: bool,
    /// Exit after this time without a record.
    #[arg(long, value_name = "MILLISECONDS")]
    timeout_ms: Option<u64>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = Output::Text)]
    output: Output,
    /// Template for printing each record: %t topic, %p partition, %o offset, %T time in milliseconds, %k key, %v value, %h headers. %% is a percent
    /// sign, \n a line break and \t a tab.
    #[arg(long, default_value = "%v\\n", value_parser = format::parse)]
    format: Format,
    /// A setting of Kafka's consumer, such as isolation.level=read_committed; can be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    set: Vec<(String, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Output {
    Text,
    Json,
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("must be KEY=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

fn failed(error: impl Into<anyhow::Error>) -> Failure {
    Failure::Failed(error.into())
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    run_async(async {
        let client = arguments.connection.client()?;
        let config = settings::config(arguments, &client.settings)?;
        let (isolation, policy) = (config.isolation_level, config.auto_offset_reset);
        // A wrong address is reported at once; the consumer alone would retry.
        Cluster::connect(client.cluster.clone()).await.map_err(failed)?;
        let mut consumer = Consumer::new(client.cluster, config).map_err(failed)?;
        let mut ends = Vec::new();
        match &arguments.group {
            Some(_) => consumer.subscribe(&[&arguments.topic]).map_err(failed)?,
            None => {
                let from = arguments.from.map_or_else(|| From::by_policy(policy), Ok)?;
                ends = assign(arguments, from, &mut consumer, isolation).await?;
            }
        }
        if arguments.from.is_none() && policy == AutoOffsetReset::Latest {
            tell_beginning(arguments);
        }
        let printed = tokio::select! {
            printed = print_all(arguments, &mut consumer, &ends) => printed,
            () = stop::stop_requested(None) => Ok(()),
        };
        let closed = consumer.close(CLOSE_WITHIN).await.map_err(failed);
        printed.and(closed)
    })
}

/// Who waits for records that are there already must learn that they are not read.
fn tell_beginning(arguments: &Arguments) {
    let (topic, all) = (&arguments.topic, "add --from beginning to read existing records");
    output::tell(&match &arguments.group {
        Some(group) => {
            format!("reading {topic} from the offsets of group {group}, or else from its end; {all}")
        }
        None => format!("reading {topic} from its end; {all}"),
    });
}

/// Assigns the partitions, each at its place; gives the ends, where reading stops there.
async fn assign(
    arguments: &Arguments,
    from: From,
    consumer: &mut Consumer,
    isolation: IsolationLevel,
) -> Result<Vec<(TopicPartition, i64)>, Failure> {
    let cluster = consumer.cluster().clone();
    let partitions = partitions(&cluster, arguments).await?;
    consumer.assign(&partitions).map_err(failed)?;
    for (partition, offset) in from.offsets(&cluster, &partitions, isolation).await.map_err(failed)? {
        consumer.seek(&partition, offset).map_err(failed)?;
    }
    if !arguments.to_end {
        return Ok(Vec::new());
    }
    let ends = cluster.list_offsets(&partitions, ListOffsetsAt::Latest, isolation).await.map_err(failed)?;
    let ends =
        ends.into_iter().map(|(partition, end)| end.map(|end| (partition, end.offset)).map_err(failed));
    ends.collect()
}

async fn partitions(cluster: &Cluster, arguments: &Arguments) -> Result<Vec<TopicPartition>, Failure> {
    let topic = &arguments.topic;
    let metadata = cluster.refresh(Some(std::slice::from_ref(topic))).await.map_err(failed)?;
    let missing = || failed(anyhow::anyhow!("there is no topic {topic}"));
    let known =
        metadata.topics.get(topic).filter(|topic| !topic.partitions.is_empty()).ok_or_else(missing)?;
    let wanted = |index: &&i32| arguments.partition.is_none_or(|partition| partition == **index);
    let found: Vec<TopicPartition> =
        known.partitions.keys().filter(wanted).map(|index| (topic.clone(), *index)).collect();
    match (found.is_empty(), arguments.partition) {
        (true, Some(partition)) => Err(failed(anyhow::anyhow!("{topic} has no partition {partition}"))),
        _ => Ok(found),
    }
}

async fn print_all(
    arguments: &Arguments,
    consumer: &mut Consumer,
    ends: &[(TopicPartition, i64)],
) -> Result<(), Failure> {
    let patience = arguments.timeout_ms.map(Duration::from_millis);
    let begun = Instant::now();
    let (mut left, mut last) = (arguments.max_messages.unwrap_or(u64::MAX), begun);
    while left > 0 {
        let is_over = |(partition, end): &(TopicPartition, i64)| consumer.position(partition) >= Some(*end);
        if arguments.to_end && ends.iter().all(is_over) {
            return Ok(());
        }
        let turn = patience.map_or(TURN, |patience| patience.min(TURN));
        let records = consumer.poll(turn).await.map_err(failed)?;
        if !records.is_empty() {
            last = Instant::now();
            let before_end = |record: &&ConsumerRecord| {
                let end = ends.iter().find(|((_, index), _)| *index == record.partition);
                end.is_none_or(|(_, end)| record.offset < *end)
            };
            let wanted: Vec<&ConsumerRecord> = records.iter().filter(before_end).collect();
            left -= print_records(arguments, consumer, &wanted, left)?;
        } else if consumer.assignment().is_empty() && begun.elapsed() < JOIN_WITHIN {
            // The group shares its partitions out: nothing can have come yet.
            last = Instant::now();
        } else if patience.is_some_and(|patience| last.elapsed() >= patience) {
            return consumer.unreachable().map_or(Ok(()), |reason| Err(failed(anyhow::anyhow!("{reason}"))));
        }
    }
    Ok(())
}

/// Prints at most so many records and gives their number. A group does not commit what was not printed: it is read again.
fn print_records(
    arguments: &Arguments,
    consumer: &mut Consumer,
    records: &[&ConsumerRecord],
    most: u64,
) -> Result<u64, Failure> {
    let count = records.len().min(usize::try_from(most).unwrap_or(usize::MAX));
    let printed = output::write(|mut out| {
        records[..count].iter().try_for_each(|record| match arguments.output {
            Output::Text => arguments.format.write(record, &mut out),
            Output::Json => writeln!(out, "{}", format::json(record)),
        })
    });
    let rest = if printed.is_ok() { &records[count..] } else { records };
    // From behind, so that the first one of each partition counts.
    for record in rest.iter().rev() {
        consumer.seek(&(record.topic.to_string(), record.partition), record.offset).map_err(failed)?;
    }
    printed?;
    Ok(count as u64)
}
