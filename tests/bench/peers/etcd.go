//go:build ignore

// etcd through its own client, connected to the leader. A record is a new key, a batch a transaction.
// The client is Debian's; the constraint above keeps it out of go.mod.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type store struct {
	client *clientv3.Client
	prefix string
}

func open(addresses []string, _ int) *store {
	for try := 0; try < 600; try++ {
		address := addresses[try%len(addresses)]
		client := must(clientv3.New(clientv3.Config{Endpoints: []string{address}, MaxCallSendMsgSize: 8 << 20}))
		bounded, cancel := context.WithTimeout(context.Background(), time.Second)
		status, err := client.Status(bounded, address)
		cancel()
		if err == nil && status.Leader == status.Header.MemberId {
			return &store{client, fmt.Sprint(os.Getpid(), "/")}
		}
		client.Close()
		time.Sleep(10 * time.Millisecond)
	}
	log.Fatal("etcd has no leader")
	return nil
}

func (s *store) append(_ int, records [][]byte) {
	puts := make([]clientv3.Op, len(records))
	for i, record := range records {
		puts[i] = clientv3.OpPut(s.prefix+string(record[:headBytes]), string(record))
	}
	if len(puts) == 1 {
		must(s.client.Do(context.Background(), puts[0]))
	} else {
		must(s.client.Txn(context.Background()).Then(puts...).Commit())
	}
}

func (s *store) read(each func([]byte)) {
	for _, pair := range must(s.client.Get(context.Background(), s.prefix, clientv3.WithPrefix())).Kvs {
		each(pair.Value)
	}
}
