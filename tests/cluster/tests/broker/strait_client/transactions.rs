//! Transactions of our producer.

use std::time::Duration;

use strait_client::ProducerRecord;
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::numbered::{expected, values};
use strait_cluster_tests::shared::SharedKafka;
use strait_cluster_tests::topic;
use tokio::runtime::Runtime;

use super::{BOTH, LIMIT, consumer, producer, read, send};

#[test]
fn a_transaction_is_read_whole_or_not_at_all() {
    let runtime = Runtime::new().expect("a runtime");
    for release in BOTH {
        let kafka = SharedKafka::take(release).expect("a broker");
        topic::create(&kafka, "orders", 1, &[]).expect("a topic");
        runtime.block_on(transactions(&kafka));
        let committed = [expected("first", 0..100), expected("third", 0..10)].concat();
        assert_eq!(values(&kafka, "orders").expect("read"), committed, "librdkafka");
    }
}

async fn transactions(kafka: &Kafka) {
    let first = producer(kafka, &[("transactional.id", "writer")]);
    let record = || ProducerRecord::new("orders", "early");
    assert!(first.send(record()).await.is_err(), "not initialized");
    first.init_transactions().await.expect("initialized");
    assert!(first.send(record()).await.is_err(), "no transaction");
    for (word, count, commit) in [("first", 100, true), ("second", 50, false), ("third", 10, true)] {
        first.begin_transaction().expect("begun");
        send(&first, "orders", word, 0..count).await;
        match commit {
            true => first.commit_transaction().await.expect("committed"),
            false => first.abort_transaction().await.expect("aborted"),
        }
    }
    first.begin_transaction().expect("begun");
    first.commit_transaction().await.expect("nothing to commit");
    for (level, count) in [("read_committed", 110), ("read_uncommitted", 160)] {
        let mut reader = consumer(kafka, level, &[("isolation.level", level)]);
        reader.subscribe(&["orders"]).expect("subscribed");
        let records = read(&mut reader, count).await;
        assert_eq!(records.len(), count, "{level}");
        assert!(reader.poll(Duration::from_millis(500)).await.expect("nothing").is_empty(), "{level}");
        reader.close(LIMIT).await.expect("closed");
    }
    first.begin_transaction().expect("begun");
    send(&first, "orders", "fourth", 0..5).await;
    let second = producer(kafka, &[("transactional.id", "writer")]);
    second.init_transactions().await.expect("initialized");
    let error = first.commit_transaction().await.expect_err("fenced");
    assert!(error.is_fatal(), "{error}");
    assert!(first.begin_transaction().expect_err("for ever").is_fatal());
}
