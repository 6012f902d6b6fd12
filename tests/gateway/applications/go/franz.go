package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

var background = context.Background()

func client(role string, options ...kgo.Opt) *kgo.Client {
	logger := kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string { return time.Now().Format("15:04:05.000 ") + role + " " })
	return must(kgo.NewClient(append(options,
		kgo.SeedBrokers(bootstrap), kgo.DialTLSConfig(trust()), kgo.ClientID(name+"."+role), kgo.WithLogger(logger),
		kgo.SASL(scram.Auth{User: "app", Pass: "app-secret"}.AsSha256Mechanism()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)...))
}

func produce(role string) {
	producer := client(role)
	for number := 0; ; number++ {
		note(role, "sent", number)
		record := &kgo.Record{Topic: plainTopic, Partition: int32(number % partitions), Value: fmt.Append(nil, number)}
		producer.Produce(background, record, func(record *kgo.Record, err error) {
			if err != nil {
				note(role, "error", err)
			} else {
				note(role, "acked", place(record.Topic, record.Partition, record.Offset, record.Value))
			}
		})
		time.Sleep(recordInterval)
	}
}

func transact(role string) {
	producer := client(role, kgo.TransactionalID(name+".txn"))
	for number := 0; ; number++ {
		note(role, "sent", number)
		must(0, producer.BeginTransaction())
		var records []*kgo.Record
		for partition := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: txnTopic, Partition: partition, Value: fmt.Append(nil, number)})
		}
		err := producer.ProduceSync(background, records...).FirstErr()
		if err == nil {
			err = producer.EndTransaction(background, kgo.TryCommit)
		}
		if err == nil {
			note(role, "committed", number)
		} else {
			note(role, "aborted", fmt.Sprint(number, " ", err))
			must(0, producer.AbortBufferedRecords(background))
			must(0, producer.EndTransaction(background, kgo.TryAbort))
		}
		time.Sleep(transactionInterval)
	}
}

func consume(role string) {
	report := func(change string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, consumer *kgo.Client, changed map[string][]int32) {
			note(role, "rebalance", fmt.Sprint(change, " ", changed))
			// This callback replaces the default one, which commits.
			if change == "revoked" {
				consumer.CommitUncommittedOffsets(background)
			}
		}
	}
	consumer := client(role, kgo.ConsumerGroup(name+".classic"), kgo.ConsumeTopics(plainTopic, txnTopic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.OnPartitionsAssigned(report("assigned")), kgo.OnPartitionsRevoked(report("revoked")), kgo.OnPartitionsLost(report("lost")))
	for {
		fetches := consumer.PollFetches(background)
		fetches.EachError(func(_ string, _ int32, err error) { note(role, "error", err) })
		fetches.EachRecord(func(record *kgo.Record) {
			note(role, "read", place(record.Topic, record.Partition, record.Offset, record.Value))
		})
	}
}
