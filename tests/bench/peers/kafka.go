// A new Kafka topic, through franz-go. Producers wait for all in-sync replicas.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var flush = flag.Bool("flush", false, "set flush.messages=1 on the topic")

type cluster struct {
	addresses []string
	topic     string
	producers []*kgo.Client
}

func (c *cluster) connect(options ...kgo.Opt) *kgo.Client {
	return must(kgo.NewClient(append(options, kgo.SeedBrokers(c.addresses...), kgo.DisableClientMetrics(),
		// Find the leaders of a new topic quickly.
		kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))...))
}

// A broker handles one request of a connection at a time, so further requests would only queue. Each
// producer therefore keeps one in flight, which franz-go allows only without idempotence. A closed
// loop uses several producers; an open loop uses one, which then sends larger batches.
func create(addresses []string, lanes int) *cluster {
	c := &cluster{addresses: addresses, topic: fmt.Sprint("load-", os.Getpid())}
	producers := min(lanes, 4)
	if *rate > 0 {
		producers = 1
	}
	for range producers {
		c.producers = append(c.producers, c.connect(kgo.DefaultProduceTopic(c.topic),
			kgo.RequiredAcks(kgo.AllISRAcks()), kgo.DisableIdempotentWrite(),
			kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(8<<20)))
	}
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = c.topic, int32(*partitions), 3
	if *flush {
		topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "flush.messages", Value: kmsg.StringPtr("1")}}
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	for try := 0; ; try++ {
		err := kerr.ErrorForCode(must(request.RequestWith(context.Background(), c.producers[0])).Topics[0].ErrorCode)
		if err != kerr.InvalidReplicationFactor || try == 300 { // not all brokers have registered yet
			return must(c, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// ProduceSync ends the client's linger as soon as it has all the records, so they leave as one batch.
func (c *cluster) append(lane int, records [][]byte) {
	batch := make([]*kgo.Record, len(records))
	for i, record := range records {
		batch[i] = &kgo.Record{Partition: int32(lane % *partitions), Value: record}
	}
	must(0, c.producers[lane%len(c.producers)].ProduceSync(context.Background(), batch...).FirstErr())
}

// Reads all partitions from their start until each returns false.
func (c *cluster) consume(each func([]byte) bool) {
	client := c.connect(kgo.ConsumeTopics(c.topic))
	defer client.Close()
	for {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			log.Fatal(err)
		}
		for record := range fetches.RecordsAll() {
			if !each(record.Value) {
				return
			}
		}
	}
}

func (c *cluster) delete() {
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &c.topic}}
	must(0, kerr.ErrorForCode(must(request.RequestWith(context.Background(), c.producers[0])).Topics[0].ErrorCode))
}
