package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

func init() {
	sarama.Logger = log.New(os.Stderr, "", log.Ltime|log.Lmicroseconds)
}

type login struct{ *scram.ClientConversation }

func (l *login) Begin(user, password, authorization string) error {
	l.ClientConversation = must(scram.SHA256.NewClient(user, password, authorization)).NewConversation()
	return nil
}

func settings(role string) *sarama.Config {
	config := sarama.NewConfig()
	config.ClientID = name + "." + role
	config.Net.TLS.Enable, config.Net.TLS.Config = true, trust()
	config.Net.SASL.Enable, config.Net.SASL.Mechanism = true, sarama.SASLTypeSCRAMSHA256
	config.Net.SASL.User, config.Net.SASL.Password = "app", "app-secret"
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &login{} }
	return config
}

func producerSettings(role string) *sarama.Config {
	config := settings(role)
	// sarama refuses idempotence without the two settings that follow it.
	config.Producer.Idempotent, config.Producer.RequiredAcks, config.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	config.Producer.Return.Successes, config.Producer.Partitioner = true, sarama.NewManualPartitioner
	return config
}

func message(topic string, partition, number int) *sarama.ProducerMessage {
	return &sarama.ProducerMessage{Topic: topic, Partition: int32(partition), Value: sarama.StringEncoder(fmt.Sprint(number))}
}

func produce(role string) {
	producer := must(sarama.NewAsyncProducer([]string{bootstrap}, producerSettings(role)))
	go func() {
		for number := 0; ; number++ {
			note(role, "sent", number)
			producer.Input() <- message(plainTopic, number%partitions, number)
			time.Sleep(recordInterval)
		}
	}()
	go func() {
		for err := range producer.Errors() {
			note(role, "error", err)
		}
	}()
	for sent := range producer.Successes() {
		note(role, "acked", place(sent.Topic, sent.Partition, sent.Offset, must(sent.Value.Encode())))
	}
}

func transact(role string) {
	config := producerSettings(role)
	config.Producer.Transaction.ID = name + ".txn"
	producer := must(sarama.NewSyncProducer([]string{bootstrap}, config))
	for number := 0; ; number++ {
		note(role, "sent", number)
		must(0, producer.BeginTxn())
		var messages []*sarama.ProducerMessage
		for partition := range partitions {
			messages = append(messages, message(txnTopic, partition, number))
		}
		err := producer.SendMessages(messages)
		if failures, ok := err.(sarama.ProducerErrors); ok {
			err = failures[0]
		} else if err == nil {
			err = producer.CommitTxn()
		}
		if err == nil {
			note(role, "committed", number)
		} else {
			note(role, "aborted", fmt.Sprint(number, " ", err))
			abort(role, producer)
		}
		time.Sleep(transactionInterval)
	}
}

// As in sarama's examples, an abort is repeated unless the producer has failed fatally.
func abort(role string, producer sarama.SyncProducer) {
	for producer.TxnStatus()&sarama.ProducerTxnFlagReady == 0 {
		err := producer.AbortTxn()
		if err == nil {
			return
		}
		if producer.TxnStatus()&sarama.ProducerTxnFlagFatalError != 0 {
			must(0, err)
		}
		note(role, "error", err)
		time.Sleep(transactionInterval)
	}
}

type member string

func (role member) Setup(session sarama.ConsumerGroupSession) error {
	note(string(role), "rebalance", fmt.Sprint("assigned ", session.Claims()))
	return nil
}

func (role member) Cleanup(session sarama.ConsumerGroupSession) error {
	note(string(role), "rebalance", fmt.Sprint("revoked ", session.Claims()))
	return nil
}

func (role member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for record := range claim.Messages() {
		note(string(role), "read", place(record.Topic, record.Partition, record.Offset, record.Value))
		session.MarkMessage(record, "")
	}
	return nil
}

func consume(role string) {
	config := settings(role)
	config.Consumer.IsolationLevel, config.Consumer.Offsets.Initial = sarama.ReadCommitted, sarama.OffsetOldest
	config.Consumer.Return.Errors = true
	group := must(sarama.NewConsumerGroup([]string{bootstrap}, name+".classic", config))
	go func() {
		// By default, sarama only logs these errors, and retries.
		for err := range group.Errors() {
			note(role, "notice", err)
		}
	}()
	for {
		if err := group.Consume(context.Background(), []string{plainTopic, txnTopic}, member(role)); err != nil {
			note(role, "error", err)
			time.Sleep(time.Second)
		}
	}
}
