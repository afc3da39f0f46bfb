// New streams of NATS JetStream, one for each partition, with three replicas on files. A record is a
// message, and a batch is a series of asynchronous publications. Each stream is reached at its leader.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const prefetchBytes = 16 << 20 // of all partitions together; a server drops a client that is 64 MiB behind

type stream struct {
	name, leader string
	producer     jetstream.JetStream
}

type cluster struct {
	addresses []string
	streams   []stream
}

// A connection to each server, by the server's name.
func (c *cluster) connect() map[string]jetstream.JetStream {
	servers := map[string]jetstream.JetStream{}
	for _, address := range c.addresses {
		connection := must(nats.Connect(address, nats.NoReconnect()))
		servers[connection.ConnectedServerName()] = must(jetstream.New(connection,
			jetstream.WithPublishAsyncMaxPending(1<<16), jetstream.WithDefaultTimeout(time.Minute)))
	}
	return servers
}

// Tries again while the servers elect a leader: they refuse or ignore requests until then.
func createStream(server jetstream.JetStream, name string) (leader string) {
	var err error
	for range 100 {
		var created jetstream.Stream
		bounded, cancel := context.WithTimeout(context.Background(), time.Second)
		created, err = server.CreateStream(bounded, jetstream.StreamConfig{Name: name, Replicas: 3})
		cancel()
		if err == nil && created.CachedInfo().Cluster.Leader != "" {
			return created.CachedInfo().Cluster.Leader
		}
		time.Sleep(100 * time.Millisecond)
	}
	log.Fatalf("stream %s has no leader: %v", name, err)
	return ""
}

func create(addresses []string, _ int) *cluster {
	c := &cluster{addresses: addresses, streams: make([]stream, *partitions)}
	servers := c.connect()
	inParallel(*partitions, func(i int) {
		name := fmt.Sprint("load-", os.Getpid(), "-", i)
		leader := createStream(servers["n0"], name)
		c.streams[i] = stream{name, leader, servers[leader]}
	})
	return c
}

func (c *cluster) append(lane int, records [][]byte) {
	s := c.streams[lane%*partitions]
	pending := make([]jetstream.PubAckFuture, len(records))
	for i, record := range records {
		pending[i] = must(s.producer.PublishAsync(s.name, record))
	}
	for _, answer := range pending {
		select {
		case <-answer.Ok():
		case err := <-answer.Err():
			log.Fatal(err)
		}
	}
}

// The cheapest kind of consumer: in memory, not replicated, without acknowledgements. NATS puts it on
// any replica. With -follow, it is created again until it is on the leader, which saves it a hop.
func (s stream) createConsumer(server jetstream.JetStream) jetstream.Consumer {
	for try := 0; ; try++ {
		consumer := must(server.CreateConsumer(context.Background(), s.name, jetstream.ConsumerConfig{
			AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true, InactiveThreshold: time.Hour}))
		info := consumer.CachedInfo()
		if !*follow || info.Cluster.Leader == s.leader || try == 30 {
			return consumer
		}
		must(0, server.DeleteConsumer(context.Background(), s.name, info.Name))
	}
}

// Reads all partitions from their start until each returns false.
func (c *cluster) consume(each func([]byte) bool) {
	var turn sync.Mutex
	done := make(chan struct{})
	servers := c.connect()
	inParallel(*partitions, func(i int) {
		s := c.streams[i]
		must(s.createConsumer(servers[s.leader]).Consume(func(message jetstream.Msg) {
			turn.Lock()
			defer turn.Unlock()
			if !each(message.Data()) {
				close(done)
			}
		}, jetstream.PullMaxBytes(prefetchBytes / *partitions)))
	})
	<-done
	for _, server := range servers {
		server.Conn().Close()
	}
}

func (c *cluster) delete() {
	inParallel(*partitions, func(i int) {
		must(0, c.streams[i].producer.DeleteStream(context.Background(), c.streams[i].name))
	})
}
