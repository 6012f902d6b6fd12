// What the applications of franz-go and sarama share. ../README.md describes their arguments and their journal.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

const (
	partitions          = 2
	recordInterval      = 300 * time.Millisecond
	transactionInterval = time.Second
)

var (
	name, bootstrap, authority = os.Args[1], os.Args[2], os.Args[3]
	plainTopic, txnTopic       = name + ".plain", name + ".txn"
	journalLock                sync.Mutex
)

func note(role, event string, detail any) {
	journalLock.Lock()
	defer journalLock.Unlock()
	line, _ := json.Marshal([]any{time.Now().UnixMilli(), role, event, fmt.Sprint(detail)})
	fmt.Println(string(line))
}

func place(topic string, partition int32, offset int64, value []byte) string {
	return fmt.Sprintf("%s %d %d %s", topic, partition, offset, value)
}

func must[T any](value T, err error) T {
	if err != nil {
		note("main", "fatal", err)
		os.Exit(1)
	}
	return value
}

func trust() *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(must(os.ReadFile(authority)))
	return &tls.Config{RootCAs: pool}
}

func main() {
	go produce("idempotent")
	go transact("transactional")
	go consume("member-1")
	go consume("member-2")
	io.Copy(io.Discard, os.Stdin)
}
